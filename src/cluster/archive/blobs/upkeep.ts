/**
 * The writer's care for the blobs in the archive.
 *
 * - A blob is uploaded before the log object that adds an entry or a base which names it.
 * - A blob stays while a span of the manifest names it, or something that waits to be added. Its
 *   age does not count. If the names of any span are unknown, nothing is deleted.
 */

import { must } from '../../../base/pure/assert.ts';
import { hasCode } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { BlobSet } from '../../../database/blobs/blob-set.ts';
import type { BlobId, BlobRef } from '../../../database/blobs/format.ts';
import { momentText } from '../../../database/history/moment.ts';
import { Pace } from '../../../database/history/pace.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import type { Parts } from '../../control/parts.ts';
import { ARCHIVE_FORMAT } from '../keys.ts';
import type { LogWriter } from '../log-writer.ts';
import { type Archived, type Base, lastSpanOf, type Manifest, type Span } from '../manifest.ts';
import { ahead } from '../objects.ts';
import { Outdated } from '../outdated.ts';
import { Reader } from '../reader.ts';
import { unlisted } from '../store-errors.ts';
import { readBlobList } from './base-blobs.ts';
import { listRanges, nameOfRange } from './range-objects.ts';
import type { BlobRange, BlobRanges } from './ranges.ts';
import { BlobRefSet } from './ref-set.ts';
import { type BlobSource, BlobUploader } from './uploader.ts';

/** The archive is about to get its first blob. The next writer raises its format. */
export class NeedsBlobFormat extends Outdated {}

/** What `ArchiveBlobUpkeep` needs of the node. */
export interface ArchiveBlobUpkeepParts {
  readonly parts: Pick<Parts, 'node' | 'scope'>;
  readonly onLoss: (reason: string) => void;
  readonly onFailure: (error: unknown) => void;
}

/** What waits to be added to a folder's database. */
type Waiting = Record<'entries' | 'base', BlobRefSet | null>;

/** A span of a folder's database. */
interface FolderSpan {
  readonly key: string;
  readonly span: Span;
}

/** Lasts as long as one writer. */
export class ArchiveBlobUpkeep {
  /** Why a restore would not find a range that the store has, or null. */
  problem: string | null = null;
  readonly scope: Scope;
  readonly #shared: ArchiveBlobUpkeepParts;
  readonly #log: LogWriter;
  readonly #uploader: BlobUploader;
  /** The blobs that each span names, by the id of its base. */
  readonly #named = new Map<string, BlobRefSet>();
  /** The spans of earlier writers, until their names are read. */
  readonly #unread: Set<string>;
  readonly #waiting = new Map<string, Waiting>();
  /** Blobs of earlier states that neither the store nor any node has. */
  readonly #gone = new BlobSet();
  #isChecking = false;
  /**
   * `EncryptedStore.alterations` before the last check, or null if that has left something to do.
   */
  #wholeAsOf: number | null = null;

  constructor(shared: ArchiveBlobUpkeepParts, log: LogWriter) {
    this.#shared = shared;
    this.#log = log;
    this.scope = shared.parts.scope.child();
    this.#uploader = new BlobUploader(log.output, this.scope.signal);
    this.#unread = new Set(spansIn(log.manifest).map(({ span }) => span.id));
  }

  /** Whether the archive has all blobs that the nodes can still supply, as far as is known. */
  get isWhole(): boolean {
    return !this.#hasFormat || this.#wholeAsOf === this.#log.output.store.alterations;
  }

  /** Uploads the blobs of the next entries. @throws {QuorliteError} as `BlobUploader.upload` */
  async storeEntries(key: string, refs: readonly BlobRef[]): Promise<void> {
    const held = new BlobRefSet();
    this.#waitingOf(key).entries = held;
    await this.#store(key, refs, held);
  }

  /** Call it when the manifest has those entries. */
  onEntriesAdded(key: string, refs: readonly BlobRef[]): void {
    const waiting = this.#waitingOf(key);
    this.#namesOf(lastSpanOf(this.#archivedOf(key))).addAll(refs);
    // A base takes over the entries that arrive during its upload.
    waiting.base?.addAll(refs);
    waiting.entries = null;
  }

  /** Call it when the state of a new base is chosen, and `storeBase` when it is uploaded. */
  beginBase(key: string): void {
    if (metadataVolumeOf(this.#archivedOf(key).settings) !== null)
      this.#waitingOf(key).base = new BlobRefSet();
  }

  /** Uploads the blobs of a base. @throws {QuorliteError} as `BlobUploader.upload` */
  async storeBase(key: string, base: Base): Promise<void> {
    const held = must(this.#waitingOf(key).base, () => `No base of ${key} was begun`);
    await this.#store(key, readBlobList(this.#log.output.store, base), held);
  }

  /** Call it when the manifest has that base. */
  onBaseAdded(key: string, { id }: Base): void {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined || waiting.base === null) return;
    this.#named.set(id, waiting.base);
    waiting.base = null;
  }

  /**
   * Uploads lost ranges again, and deletes unused ones, in the background. No other writer may have
   * begun before `listed` was complete.
   */
  check(listed: BlobRanges, mayDelete: boolean): void {
    if (this.#isChecking || !this.#hasFormat) return;
    this.#isChecking = true;
    void this.#check(listed, mayDelete)
      .catch((error: unknown) => {
        this.#wholeAsOf = null;
        if (!this.scope.isStopped) this.#shared.onFailure(error);
      })
      .finally(() => (this.#isChecking = false));
  }

  async #check(listed: BlobRanges, mayDelete: boolean): Promise<void> {
    const uploader = this.#uploader;
    const { store } = this.#log.output;
    const { alterations } = store;
    const known = await uploader.ranges();
    const isAltered = (range: BlobRange): boolean =>
      store.altered.size > 0 && store.altered.has(nameOfRange(store, range));
    const isDisputed = (range: BlobRange): boolean =>
      known.has(range) !== listed.has(range) || isAltered(range);
    for (const ranges of [known, listed])
      await this.#forEach(ranges, isDisputed, (range) => uploader.recheck(range));
    await this.#readNames();
    const failures: unknown[] = [];
    for (const span of spansIn(this.#log.manifest)) await this.#repair(span, known, failures);
    if (failures.length > 0) throw failures[0];
    const hidden = await this.#findUnlisted(known, listed);
    this.problem = hidden === null ? null : unlisted(hidden).message;
    this.#wholeAsOf = alterations;
    this.#forgetExpired();
    if (!mayDelete || this.#unread.size > 0) return;
    const isReplaced = (range: BlobRange): boolean =>
      isAltered(range)
        ? !known.has(range) && known.gapOf({ id: range.id, length: range.to, sum: 0 }) === null
        : listed.isSuperseded(range) && known.isSuperseded(range);
    const isUnused = (range: BlobRange): boolean => !this.#isNamed(range.id) || isReplaced(range);
    await this.#forEach(listed, isUnused, (range) => uploader.remove(range, isUnused));
  }

  /** Returns a range that the store has but does not list, or null. A restore needs listings. */
  async #findUnlisted(known: BlobRanges, listed: BlobRanges): Promise<string | null> {
    const { store } = this.#log.output;
    const doubted: BlobRange[] = [];
    const pace = this.#makePace();
    for (const range of known) {
      if (!listed.has(range)) doubted.push(range);
      if (pace.isDue) await pace.pause();
    }
    if (doubted.length === 0) return null;
    // These ranges may have been uploaded during the first listing.
    const again = await listRanges(store);
    for (const range of doubted.filter((one) => !again.has(one))) {
      const name = nameOfRange(store, range);
      if (await store.has(name)) return name;
    }
    return null;
  }

  async #readNames(): Promise<void> {
    if (this.#unread.size === 0) return;
    const { number } = this.#log.manifest;
    const reader = await Reader.open(this.#log.output.store);
    const pace = this.#makePace();
    // A damaged log or a late listing gives an earlier manifest, whose spans end too soon.
    if (reader.manifest.number < number) return;
    for (const { key, span } of spansIn(reader.manifest)) {
      if (!this.#unread.has(span.id)) continue;
      try {
        for await (const ref of reader.blobsOf(key, span)) {
          this.#namesOf(span).add(ref);
          if (pace.isDue) await pace.pause();
        }
        this.#unread.delete(span.id);
      } catch (error) {
        // The check of bases and log objects reports the damage.
        if (!hasCode(error, 'corrupt')) throw error;
      }
    }
  }

  /** A blob that only a silent node may have holds up no other. Its error goes to `failures`. */
  async #repair({ key, span }: FolderSpan, known: BlobRanges, failures: unknown[]): Promise<void> {
    const database = this.#log.manifest.databases[key]?.name;
    if (database === undefined) return;
    const source = this.#sourceOf(key);
    let gone = 0;
    const isLost = (ref: BlobRef): boolean => known.gapOf(ref) !== null && !this.#gone.has(ref.id);
    await this.#forEach(this.#namesOf(span), isLost, async (ref) => {
      this.#wholeAsOf = null;
      this.#shared.onLoss(`an object of the blob ${ref.id} is missing or altered`);
      try {
        await this.#uploader.upload(source, ref);
      } catch (error) {
        if (hasCode(error, 'not-kept')) this.#gone.add(ref.id);
        else if (hasCode(error, 'unavailable')) failures[0] ??= error;
        else throw error;
        if (this.#gone.has(ref.id)) gone++;
      }
    });
    if (gone === 0) return;
    const period = { from: momentText(span.point), to: momentText(span.end) };
    problemsOf(this.scope.logger).raise({
      kind: 'archive-period-lost',
      subject: database,
      message:
        `The archive has lost files of ${database} from ${period.from} to ${period.to}, ` +
        'and no node has them any more',
      fields: { database, ...period, blobs: gone },
    });
  }

  #forgetExpired(): void {
    const { manifest } = this.#log;
    const ids = new Set(spansIn(manifest).map(({ span }) => span.id));
    for (const byBase of [this.#named, this.#unread])
      for (const id of byBase.keys()) if (!ids.has(id)) byBase.delete(id);
    for (const key of this.#waiting.keys())
      if (manifest.databases[key] === undefined) this.#waiting.delete(key);
  }

  #isNamed(id: BlobId): boolean {
    const names = (refs: BlobRefSet | null): boolean => refs !== null && refs.lengthOf(id) > 0;
    if (this.#named.values().some(names)) return true;
    return this.#waiting.values().some(({ entries, base }) => names(entries) || names(base));
  }

  async #store(
    key: string,
    refs: Iterable<BlobRef> | AsyncIterable<BlobRef>,
    held: BlobRefSet,
  ): Promise<void> {
    if (!this.#hasFormat) throw new NeedsBlobFormat('moved', 'its format has no blobs yet');
    const source = this.#sourceOf(key);
    const pace = this.#makePace();
    const uploads = ahead(refs, (ref) => {
      held.add(ref);
      return this.#uploader.upload(source, ref);
    });
    for await (const _ of uploads) if (pace.isDue) await pace.pause();
  }

  /** Works on a few of many items at a time, and leaves turns to other work. */
  async #forEach<T>(
    items: Iterable<T>,
    isDue: (item: T) => boolean,
    work: (item: T) => Promise<void>,
  ): Promise<void> {
    const pace = this.#makePace();
    const due = async function* (): AsyncGenerator<T> {
      for (const item of items) {
        if (pace.isDue) await pace.pause();
        if (isDue(item)) yield item;
      }
    };
    for await (const _ of ahead(due(), work));
  }

  get #hasFormat(): boolean {
    return this.#log.output.store.keys.format >= ARCHIVE_FORMAT.blobs;
  }

  #makePace(): Pace {
    return new Pace(this.scope.clock, this.scope.signal);
  }

  #archivedOf(key: string): Archived {
    return must(this.#log.manifest.databases[key], () => `The manifest lacks ${key}`);
  }

  #sourceOf(key: string): BlobSource {
    const volume = metadataVolumeOf(this.#archivedOf(key).settings);
    return this.#shared.parts.node.blobs.ofVolume(must(volume, () => `${key} is no folder`));
  }

  #namesOf({ id }: Base): BlobRefSet {
    const refs = this.#named.get(id) ?? new BlobRefSet();
    this.#named.set(id, refs);
    return refs;
  }

  #waitingOf(key: string): Waiting {
    const waiting = this.#waiting.get(key) ?? { entries: null, base: null };
    this.#waiting.set(key, waiting);
    return waiting;
  }
}

function spansIn({ databases }: Manifest): FolderSpan[] {
  return Object.entries(databases)
    .filter(([, { settings }]) => metadataVolumeOf(settings) !== null)
    .flatMap(([key, { spans }]) => spans.map((span) => ({ key, span })));
}
