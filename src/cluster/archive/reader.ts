import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import { decodeHead, encodeEntries, entriesOf } from '../../database/history/block.ts';
import { ArchivedBlobs } from './blobs/archived-blobs.ts';
import { readBlobList } from './blobs/base-blobs.ts';
import { type EncryptedStore, numbered } from './encrypted-store.ts';
import { findLastLogObject, findSummaries } from './log-end.ts';
import {
  advance,
  type Archived,
  emptyManifest,
  type End,
  labelOf,
  type Manifest,
  type PlacedPart,
  type PlacedStep,
  type Span,
  type Step,
  type Summary,
  unskipped,
} from './manifest.ts';
import { ahead, readHeader } from './objects.ts';

/** How many headers are read at the same time. */
const HEADERS_AHEAD = 32;

/** The search for the parts of a span ends after so many log objects that cannot be read. */
const UNREADABLE_MAX = 16;

/** The headers of log objects that have been read, by number. */
export type KnownSteps = Map<number, PlacedStep>;

/** A group of another branch, whose spans stand in for those that this branch lacks. */
export interface Lender {
  readonly reader: Reader;
  readonly key: string;
}

/** What a reading of the last state needs to borrow more. */
export interface Borrowing {
  readonly others: readonly Reader[];
  readonly ownRows: Manifest['databases'];
}

/** The newest state of one branch of an archive, and the way to its entries. */
export class Reader {
  readonly store: EncryptedStore;
  readonly blobs: ArchivedBlobs;
  manifest: Manifest = emptyManifest();
  /** The log object of the summary from which `manifest` was read, or 0. */
  summarized = 0;
  /** The highest number of a log object or a summary, whether or not it could be read. */
  newest = 0;
  /** The parts of the later log objects. */
  readonly recent: PlacedPart[] = [];
  /** The last of those objects, if there is any. */
  lastStep: PlacedStep | null = null;
  /** Why `manifest` is not the newest state, or null if it is. */
  damage: string | null = null;
  /** What was found damaged, but is not needed for `manifest`. */
  readonly warnings: string[] = [];
  /** The summaries and log objects that were missing or damaged. */
  readonly unread: Set<string> = new Set();
  /** Set by `branches/borrow.ts`: who may lend, and the rows as the branch has stored them. */
  borrowing: Borrowing | null = null;
  /** By the ids of the spans that `branches/borrow.ts` has put into `manifest`. */
  readonly lenders: Map<string, Lender> = new Map();
  readonly #known: KnownSteps | null;
  #summaries: number[] = [];

  constructor(store: EncryptedStore, known: KnownSteps | null = null) {
    this.store = store;
    this.#known = known;
    this.blobs = new ArchivedBlobs(store);
  }

  /**
   * Reads the newest summary and the log objects after it. `known` spares requests, and gets the
   * new headers. @throws {QuorliteError} `disk`
   */
  static async open(store: EncryptedStore, known: KnownSteps | null = null): Promise<Reader> {
    const reader = new Reader(store, known);
    const newest = await reader.#readSummary();
    const last = await findLastLogObject(store, reader.summarized);
    reader.newest = Math.max(newest, last);
    reader.damage = await reader.#readLog(last).catch(damageOf);
    // The log objects of a damaged summary may have expired.
    if (reader.manifest.number < newest) reader.damage ??= reader.warnings[0] ?? null;
    return reader;
  }

  /** `manifest` as the branch has stored it. Only this one fits the marks of a catalog. */
  get ownManifest(): Manifest {
    return { ...this.manifest, databases: this.borrowing?.ownRows ?? this.manifest.databases };
  }

  /** Whether `damage` hides more than the newest log object. */
  get hidesObjects(): boolean {
    return this.damage !== null && this.newest > this.manifest.number + 1;
  }

  /** Returns the branch that has the objects of a span. */
  holderOf({ id }: Pick<Span, 'id'>): Reader {
    return this.lenders.get(id)?.reader ?? this;
  }

  /** Returns the blobs of the branch that has the spans of a volume's metadata. */
  blobsOfGroup({ spans }: Pick<Archived, 'spans'>): ArchivedBlobs {
    const span = spans.at(-1);
    return (span === undefined ? this : this.holderOf(span)).blobs;
  }

  /** Yields the blocks of a span that follow an index. @throws {QuorliteError} `corrupt`, `disk` */
  async *blocks(
    key: string,
    span: Span,
    index: number = span.point.index,
  ): AsyncGenerator<Uint8Array> {
    const lender = this.lenders.get(span.id);
    if (lender !== undefined) {
      yield* blocksUpTo(span.end, lender.reader.blocks(lender.key, span, index));
      return;
    }
    const parts = this.#parts(key, { ...span, point: { ...span.point, index } });
    for await (const blocks of ahead(parts, (part) => this.#read(part))) yield* splitBlocks(blocks);
  }

  /** Yields what the states of a span need of blobs. @throws {QuorliteError} `corrupt`, `disk` */
  async *blobsOf(key: string, span: Span): AsyncGenerator<BlobRef> {
    yield* readBlobList(this.store, span);
    for await (const { blobs = [] } of this.#parts(key, span)) yield* blobs;
  }

  /** Returns how far the entries of a span exist, and why they end early. It trusts `has`. */
  async reach(
    key: string,
    span: Span,
    has: (name: string) => Promise<boolean>,
  ): Promise<{ end: End; damage: string | null }> {
    let end: End = span.point;
    try {
      for await (const part of this.#parts(key, span)) {
        if (!(await has(numbered('log', part.number)))) await this.#read(part);
        end = part.end;
      }
    } catch (error) {
      return { end, damage: damageOf(error) };
    }
    return { end: span.end, damage: null };
  }

  /** Returns the number of the newest summary, even if that is damaged. */
  async #readSummary(): Promise<number> {
    this.#summaries = await findSummaries(this.store);
    const newest = this.#summaries.at(-1) ?? 0;
    for (const number of this.#summaries.toReversed()) {
      try {
        const [{ manifest }] = await readHeader<Summary>(this.store, numbered('index', number));
        [this.manifest, this.summarized] = [manifest, number];
        break;
      } catch (error) {
        this.warnings.push(damageOf(error));
        this.unread.add(numbered('index', number));
        this.#summaries.pop();
      }
    }
    // A writer that was replaced may have left a summary among the skipped numbers.
    const isInLog = (number: number): boolean => unskipped(this.manifest, number) <= number + 1;
    this.#summaries = this.#summaries.filter(isInLog);
    return newest;
  }

  /** Applies the log objects up to `last`. Returns why it has stopped before, or null. */
  async #readLog(last: number): Promise<string | null> {
    const numbers = range(this.summarized + 1, last);
    let damage: string | null = null;
    for await (const found of ahead(numbers, (number) => this.#readStep(number), HEADERS_AHEAD)) {
      if (damage !== null) {
        if (typeof found === 'string' || found[0].previous === undefined) break;
        this.#apply(found[0].previous);
        this.warnings.push(damage);
        damage = null;
      }
      if (typeof found === 'string') damage = found;
      else this.#apply(found);
    }
    return damage;
  }

  /** Returns the header of a log object, or what is wrong with it. */
  async #readStep(number: number): Promise<PlacedStep | string> {
    const name = numbered('log', number);
    const known = this.#known?.get(number);
    const found = known ?? (await readHeader<Step>(this.store, name).catch(damageOf));
    if (typeof found === 'string') this.unread.add(name);
    else this.#known?.set(number, found);
    return found;
  }

  #apply(found: PlacedStep): void {
    advance(this.manifest, found[0]);
    this.recent.push(...placed(...found));
    this.lastStep = found;
  }

  /** An unreadable log object is an error only if the parts around it leave a gap. */
  async *#parts(key: string, { log, point, end }: Span): AsyncGenerator<FoundPart> {
    if (log === null) return;
    let reached = point.index;
    let damages: string[] = [];
    const checkReached = (index: number): void => {
      if (reached < index && damages[0] !== undefined)
        throw new QuorliteError('corrupt', damages[0]);
    };
    for (let next = log.first; next <= log.last && damages.length < UNREADABLE_MAX;) {
      const { parts, last, copies, damage } = await this.#partsFrom(next);
      if (damage !== undefined) damages.push(damage);
      for (const part of parts) {
        const isOwn = part.key === key && part.number >= next && part.number <= log.last;
        if (!isOwn || part.end.index <= point.index) continue;
        checkReached(part.after);
        reached = part.end.index;
        damages = [];
        yield { ...part, copies };
      }
      next = last + 1;
    }
    checkReached(end.index);
  }

  /** Returns the parts of the log objects from `first` to `last`, and maybe of earlier ones. */
  async #partsFrom(first: number): Promise<Chapter> {
    const { store } = this;
    if (first > this.summarized) return { parts: this.recent, last: Infinity, copies: null };
    const last = this.#summaries.find((number) => number >= first) ?? this.summarized;
    const name = numbered('index', last);
    const summary = await readHeader<Summary>(store, name).catch(nullIf('corrupt'));
    if (summary !== null && summary[0].since < first) {
      const [{ parts }, end] = summary;
      let whole: Promise<Uint8Array> | null = null;
      const read = (): Promise<Uint8Array> =>
        (whole ??= store.get(name).then((all) => all.subarray(end)));
      return { parts, last, copies: { name, read } };
    }
    const next = unskipped(this.manifest, first);
    if (next > first) return { parts: [], last: next - 1, copies: null };
    // A summary is missing or damaged, but the log has the same parts.
    const found = await this.#readStep(first);
    if (typeof found === 'string') return { parts: [], last: first, copies: null, damage: found };
    return { parts: placed(...found), last: first, copies: null };
  }

  async #read(part: FoundPart): Promise<Uint8Array> {
    const copied = await this.#readCopy(part).catch(nullIf('corrupt'));
    if (copied !== null) return copied;
    const { offset, bytes } = part;
    const name = numbered('log', part.number);
    return await this.store.openRange(name, { offset, bytes }, (found) =>
      this.store.decrypt(found.subarray(0, bytes), labelOf(part), name),
    );
  }

  /** Returns null if no summary has the part. */
  async #readCopy(part: FoundPart): Promise<Uint8Array | null> {
    const { copy, copies, bytes } = part;
    if (copy === undefined || copies === null) return null;
    const sealed = (await copies.read()).subarray(copy, copy + bytes);
    return this.store.decrypt(sealed, labelOf(part), copies.name);
  }
}

interface Chapter {
  readonly parts: readonly PlacedPart[];
  readonly last: number;
  /** Why the parts are unknown. */
  readonly damage?: string;
  /** The summary that has copies of the parts. */
  readonly copies: { readonly name: string; readonly read: () => Promise<Uint8Array> } | null;
}

type FoundPart = PlacedPart & Pick<Chapter, 'copies'>;

/** Returns the parts of a log object whose header ends at `end`. */
export function placed({ number, parts }: Step, end: number): PlacedPart[] {
  return parts.map((part) => ({ ...part, number, offset: end + part.offset }));
}

/** Yields each block of several that follow one another. */
export function* splitBlocks(blocks: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < blocks.length;) {
    const head = decodeHead(blocks.subarray(at));
    if (head === null) throw new QuorliteError('corrupt', 'a block of entries is malformed');
    yield blocks.subarray(at, at + head.bytes);
    at += head.bytes;
  }
}

/** Returns the message of an error with the code `corrupt`, and throws any other. */
export function damageOf(error: unknown): string {
  if (error instanceof QuorliteError && error.code === 'corrupt') return messageOf(error);
  throw error;
}

/** The lender may have later entries, which belong to another past. */
async function* blocksUpTo(
  end: End,
  blocks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  for await (const block of blocks) {
    const { from, to } = must(decodeHead(block), () => 'A block has no header');
    if (from.index >= end.index) return;
    if (to.index <= end.index) yield block;
    else {
      const entries = entriesOf(block).filter(({ index }) => index <= end.index);
      yield encodeEntries(from, { ...end, settings: 0 }, entries);
    }
    if (to.index >= end.index) return;
  }
}

function* range(first: number, last: number): Generator<number> {
  for (let number = first; number <= last; number++) yield number;
}
