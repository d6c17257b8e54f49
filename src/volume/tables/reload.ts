/**
 * Gives a file's database all of its pages anew: for a commit that is too large for the log, when
 * the file was bytes for a while, or when a large file moves in. That is a load, so the database
 * keeps its name and its history, and no reader sees a part of the pages.
 */

import { accountOf } from '../../base/disk/account.ts';
import { finished } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { holdsMetadata, type MetadataHolder } from '../../cluster/catalog/tenures.ts';
import { decide } from '../../cluster/catalog/transitions.ts';
import type { StagedOperation } from '../../cluster/control/operations.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { makePages } from '../../cluster/history/local-history.ts';
import { type Publication, publish } from '../../cluster/history/publish.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { moved } from '../../database/state/failure.ts';
import { KeptReplies } from '../../database/state/kept-replies.ts';
import { writeCopy } from '../../sqlite/pages/copy.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import type { StatePlace } from '../../sqlite/pages/state-directory.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import { type DatabaseToken, PAGE_BYTES } from '../core/protocol.ts';
import { persist, type TenureParts, type VolumeGroup } from './group.ts';
import { CHANGED } from './local-folder.ts';
import { bytesOfName } from './metadata-schema.ts';

const MARK = "UPDATE databases SET settings = json_set(settings, '$.volumeLoad', ?) WHERE id = ?";

/** Yields the pages of a load once more. */
export type ReadOriginal = () => AsyncIterable<Uint8Array>;

/** The pages of one such load, in a temporary file. Call `append` for each part, then `attempt`. */
export class Reload implements Disposable {
  readonly token: DatabaseToken;
  readonly path: string;
  /** The groups that attempts have made. An attempt that seems to fail may still take effect. */
  readonly made: Set<GroupId> = new Set();
  readonly #parts: TenureParts;
  readonly #original: ReadOriginal | undefined;
  #pages: PageFile | null = null;
  #pageCount = 0;

  constructor(
    parts: TenureParts,
    { token, path }: { token: DatabaseToken; path: string },
    original: ReadOriginal | undefined,
  ) {
    this.token = token;
    this.path = path;
    this.#parts = parts;
    this.#original = original;
  }

  append(data: Uint8Array): Promise<void> {
    return persist(this.#parts, () => {
      this.#write(this.#file, data);
      this.#pageCount = this.#file.pageCount;
      return Promise.resolve();
    });
  }

  /** Tries the load once. @throws {QuorliteError} */
  async attempt(metadata: VolumeGroup, to: Omit<Publication, 'pages' | 'point'>): Promise<void> {
    const { disk, directory } = this.#parts.node.uploads;
    const original = this.#original;
    accountOf(disk).requireRoom(directory, this.#pageCount * PAGE_BYTES, 'copy');
    const decideWithOthers = (staged: StagedOperation): Promise<void> =>
      this.#decide(metadata, staged);
    await publish(this.#parts, {
      ...to,
      pages: {
        pageCount: this.#pageCount,
        publish: (place, mark) =>
          original === undefined ? this.#copyTo(place, mark) : this.#moveTo(place, mark, original),
      },
      point: { settings: 0, replies: new KeptReplies() },
      operation: { ...to.operation, decideWithOthers },
    });
  }

  [Symbol.dispose](): void {
    this.#pages?.[Symbol.dispose]();
    this.#pages = null;
  }

  get #file(): PageFile {
    this.#pages ??= makePages(this.#parts, 0);
    return this.#pages;
  }

  #write(file: PageFile, data: Uint8Array): void {
    const { disk, directory } = this.#parts.node.uploads;
    this.#parts.signal.throwIfAborted();
    accountOf(disk).requireRoom(directory, data.length, 'copy');
    if (file.pageCount === 0) toPlain(data, false);
    file.fill(file.pageCount + 1, data);
    file.pageCount += data.length / PAGE_BYTES;
  }

  /** Keeps the file for another attempt. */
  async #copyTo(place: StatePlace, mark: StateMark): Promise<void> {
    const read: PageFile['read'] = (page, into, at) => {
      // The end of the tenure closes the file.
      this.#parts.signal.throwIfAborted();
      must(this.#pages, () => `The pages of ${this.path} are gone`).read(page, into, at);
    };
    await finished(writeCopy(place, { pageCount: this.#pageCount, read }, mark));
  }

  /** Gives the file away, so another attempt reads the original. */
  async #moveTo(place: StatePlace, mark: StateMark, original: ReadOriginal): Promise<void> {
    using file = this.#file;
    this.#pages = null;
    if (file.pageCount === 0) for await (const data of original()) this.#write(file, data);
    if (file.pageCount !== this.#pageCount) {
      const name = bytesOfName(this.path).toString();
      throw new QuorliteError('configuration', `Cannot move ${name} in: ${CHANGED}`);
    }
    await file.publish(place, mark);
    this.#parts.signal.throwIfAborted();
  }

  async #decide(metadata: VolumeGroup, { token, made, begins }: StagedOperation): Promise<void> {
    const { table, tenure } = this.#parts;
    this.made.add(made);
    // Unlike after an operator's load, a stored journal belongs to the new content.
    await metadata.change([
      ['UPDATE token SET holder = ? WHERE token = ?', BigInt(made), this.token],
    ]);
    const changes: Change[] = [
      checkHolder(token, { tenure: tenure.number, metadata: metadata.id }),
      [MARK, BigInt(begins), BigInt(made)],
      ...decide(token, begins),
    ];
    const { rows } = await table.change(changes, STEP_MS).catch((error: unknown) => {
      throw error instanceof QuorliteError && error.code === 'sql' ? moved() : error;
    });
    if (rows[0]?.['phase'] !== 'decided') throw moved();
  }
}

/** Fails the transaction that decides an operation, unless the tenure still has its metadata. */
function checkHolder(token: string, holder: MetadataHolder): Change {
  const isHeld = holdsMetadata(holder);
  const sql = `UPDATE operations SET phase = NULL WHERE token = ? AND NOT (${isHeld})`;
  return [sql, token];
}
