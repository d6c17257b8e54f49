/**
 * Every file that is loaded takes these steps. It is unpacked and written to the node's disk, so
 * that the speed of its sender affects nobody else. SQLite then checks, converts or runs it on a
 * staged database, which becomes the first snapshot of a new group.
 */

import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { runTask } from '../../base/disk/task.ts';
import { writePieces } from '../../base/disk/write-pieces.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { Pieces } from '../../base/system/input.ts';
import { contentOf } from '../../sqlite/load/content.ts';
import type { FileHeader } from '../../sqlite/load/file-header.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { openCopy, type SnapshotFile } from '../../sqlite/pages/copy.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import { importFile } from '../state/import.ts';
import { stateOf } from '../state/metadata.ts';
import { bytesAllowed, DATABASE_BYTES_MAX } from '../state/settings.ts';
import type { FileJob, FileWork } from './file-job.ts';
import { partsOf } from './script-parts.ts';

/** A dump is larger than its database, above all because it has blobs in hexadecimal. */
export const SCRIPT_BYTES_MAX: number = 4 * DATABASE_BYTES_MAX;

/** The free disk space is measured once for this many bytes. */
const UNCHECKED_BYTES = 1_048_576;

/** A sender that takes longer for so many bytes loses the room for the rest, until it goes on. */
const STALLED_MS = 30_000;

/** What the loads of a node need. */
export interface UploadParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  /** Files that are left in this directory are deleted at startup. */
  readonly directory: string;
  readonly work: FileWork;
}

/** Options of one load. */
export interface UploadOptions {
  /** The database's setting of this name. */
  readonly maxBytes: number;
  readonly convertsFts: boolean;
  readonly caller: Caller;
}

/** One file that is being loaded. Disposing of it removes its temporary files. */
export class Upload implements Disposable {
  /** The size of the file, unpacked. */
  bytes = 0;
  readonly #parts: UploadParts;
  readonly #options: UploadOptions;
  readonly #received: string;
  readonly #staged: string;
  /** Null for a script. */
  #header: FileHeader | null = null;

  constructor(parts: UploadParts, options: UploadOptions) {
    this.#parts = parts;
    this.#options = options;
    const name = `${parts.directory}/upload-${hexadecimal(parts.random, 16)}`;
    [this.#received, this.#staged] = [`${name}.tmp`, `${name}-staged.tmp`];
  }

  get isScript(): boolean {
    return this.#header === null;
  }

  /** @throws {QuorliteError} `invalid-request`, `too-large`, `disk-full`; or what `file` throws */
  async receive(file: Pieces): Promise<void> {
    const content = await contentOf(file);
    this.#header = content.kind === 'database' ? content.header : null;
    await writePieces(this.#parts, this.#received, this.#within(content.pieces));
    if (this.#header === null) return;
    const { pageBytes, bytes } = this.#header;
    const wanted = bytes ?? Math.ceil(this.bytes / pageBytes) * pageBytes;
    if (this.bytes < wanted)
      throw refused(`it is truncated. It has ${this.bytes} bytes instead of ${wanted}`);
  }

  /** Yields the bytes of the file. */
  parts(): Iterable<Uint8Array> {
    return partsOf(this.#parts.disk, this.#received);
  }

  /**
   * Makes the staged database from the file alone. Returns the warnings.
   *
   * @throws {QuorliteError} `invalid-request` if the file is damaged, or a statement fails
   */
  async stage(): Promise<readonly string[]> {
    const source = { path: this.#received, bytes: this.bytes };
    const target = this.result === source.path ? source : { path: this.#staged, bytes: 0 };
    const input = this.isScript
      ? ({ kind: 'script', path: source.path, settings: 0 } as const)
      : ({ kind: 'database', source, utf16: this.#header?.utf16 ?? null } as const);
    const outcome = await this.#run({ target, input });
    if (!('error' in outcome)) return outcome.warnings;
    throw refused(
      outcome.line === undefined ? outcome.error : `line ${outcome.line}: ${outcome.error}`,
    );
  }

  /** Makes the staged database by running the script on the snapshot that `copy` writes. */
  async stageOn(
    copy: (path: string) => Promise<unknown>,
  ): Promise<{ outcome: ScriptOutcome; mark: StateMark; pragmas: number }> {
    const path = this.#staged;
    this.#remove(path);
    await copy(path);
    const { mark, pages, file } = await new Promise<SnapshotFile>((resolve, reject) => {
      runTask(openCopy({ ...this.#parts, path }), { cancelled: false }, ({ error, result }) =>
        error === null ? resolve(result) : reject(error),
      );
    });
    file.close();
    const { settings } = stateOf(mark).start;
    const target = { path, bytes: pages.pageCount * PAGE_BYTES };
    const input = { kind: 'script', path: this.#received, settings } as const;
    return { mark, pragmas: settings, outcome: await this.#run({ target, input }) };
  }

  /** Turns the staged database into the snapshot file `to`. */
  publish(to: string, mark: StateMark): Promise<void> {
    return importFile({ ...this.#parts, from: this.result, to, mark, isTemporary: true });
  }

  [Symbol.dispose](): void {
    this.#remove(this.#received);
    this.#remove(this.#staged);
  }

  /** The path of the staged database, which is an ordinary SQLite file. */
  get result(): string {
    return this.#header?.isNative === true ? this.#received : this.#staged;
  }

  #run(job: Pick<FileJob, 'target' | 'input'>): Promise<ScriptOutcome> {
    const { caller, maxBytes, convertsFts } = this.#options;
    return new Promise((resolve, reject) => {
      caller.onDisconnect(
        this.#parts.work.run({ ...job, maxBytes, convertsFts }, { resolve, reject }),
      );
    });
  }

  /** Passes pieces through, and throws as soon as they are known to exceed a limit. */
  async *#within(pieces: Pieces): AsyncGenerator<Uint8Array> {
    const { disk, clock, directory } = this.#parts;
    const bytesMax = this.isScript ? SCRIPT_BYTES_MAX : bytesAllowed(this.#options.maxBytes);
    using room = accountOf(disk).begin(directory, 'new');
    let checkedBytes = 0;
    let stall: Timer | null = null;
    using _stall = { [Symbol.dispose]: () => stall?.cancel() };
    const onStalled = (): void => {
      room[Symbol.dispose]();
      checkedBytes = 0;
    };
    for await (const piece of pieces) {
      this.bytes += piece.length;
      const expected = Math.max(this.bytes, this.#header?.bytes ?? 0);
      if (expected > bytesMax) {
        const what = this.isScript ? 'script' : 'database';
        throw new QuorliteError('too-large', `the ${what} exceeds the limit of ${bytesMax} bytes`);
      }
      if (this.bytes > checkedBytes) {
        room.renew(expected - this.bytes + piece.length);
        checkedBytes = this.bytes + UNCHECKED_BYTES;
        stall?.cancel();
        stall = clock.after(STALLED_MS, onStalled);
      }
      yield piece;
      room.onWritten(piece.length);
    }
  }

  #remove(path: string): void {
    if (this.#parts.disk.exists(path)) this.#parts.disk.remove(path);
  }
}

function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot load the file: ${reason}`);
}
