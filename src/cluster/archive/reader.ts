import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { decodeHead } from '../../database/history/block.ts';
import type { BlobRef } from '../../volume/blobs/format.ts';
import { ArchivedBlobs } from './blobs/archived-blobs.ts';
import { readBlobList } from './blobs/base-blobs.ts';
import {
  advance,
  emptyManifest,
  type End,
  labelOf,
  type Manifest,
  type PlacedPart,
  type Span,
  type Step,
  type Summary,
  unskipped,
} from './manifest.ts';
import { ahead, readHeader } from './objects.ts';
import { numbered, type SealedStore } from './sealed-store.ts';

/** How many headers are read at the same time. */
const HEADERS_AHEAD = 32;

/** The newest state of an archive, and the way to its entries. */
export class Reader {
  readonly store: SealedStore;
  readonly blobs: ArchivedBlobs;
  manifest: Manifest = emptyManifest();
  /** The log object of the summary from which `manifest` was read, or 0. */
  summarized = 0;
  /** The highest number of a log object or a summary, whether or not it could be read. */
  newest = 0;
  /** The parts of the later log objects. */
  readonly recent: PlacedPart[] = [];
  /** Why `manifest` is not the newest state, or null if it is. */
  damage: string | null = null;
  /** What was found damaged, but is not needed. */
  readonly warnings: string[] = [];
  #summaries: number[] = [];

  constructor(store: SealedStore) {
    this.store = store;
    this.blobs = new ArchivedBlobs(store);
  }

  /** Reads the newest summary and the log objects after it. @throws {QuorliteError} `disk` */
  static async open(store: SealedStore): Promise<Reader> {
    const reader = new Reader(store);
    const newest = await reader.#readSummary();
    const last = (await store.numbers('log', reader.summarized)).at(-1) ?? 0;
    reader.newest = Math.max(newest, last);
    const read = (number: number) => readHeader<Step>(store, numbered('log', number));
    try {
      for await (const [step, end] of ahead(
        range(reader.summarized + 1, last),
        read,
        HEADERS_AHEAD,
      )) {
        advance(reader.manifest, step);
        reader.recent.push(...placed(step, end));
      }
    } catch (error) {
      reader.damage = damageOf(error);
    }
    // The log objects of a damaged summary may have expired.
    if (reader.manifest.number < newest) reader.damage ??= reader.warnings[0] ?? null;
    return reader;
  }

  /** Yields the blocks that follow the base of a span. @throws {QuorliteError} `corrupt`, `disk` */
  async *blocks(key: string, span: Span): AsyncGenerator<Uint8Array> {
    for await (const blocks of ahead(this.#parts(key, span), (part) => this.#read(part)))
      yield* splitBlocks(blocks);
  }

  /** Yields what the states of a span need of blobs. @throws {QuorliteError} `corrupt`, `disk` */
  async *blobsOf(key: string, span: Span): AsyncGenerator<BlobRef> {
    yield* readBlobList(this.store, span);
    for await (const { blobs = [] } of this.#parts(key, span)) yield* blobs;
  }

  /** Returns how far the entries of a span exist, and why they end early. It reads only headers. */
  async reach(
    key: string,
    span: Span,
    has: (name: string) => Promise<boolean>,
  ): Promise<{ end: End; damage: string | null }> {
    let end: End = span.point;
    try {
      for await (const part of this.#parts(key, span)) {
        const name = numbered('log', part.number);
        if (part.copy === undefined && !(await has(name)))
          return { end, damage: `the object ${name} is missing` };
        end = part.end;
      }
    } catch (error) {
      return { end, damage: damageOf(error) };
    }
    return { end: span.end, damage: null };
  }

  /** Returns the number of the newest summary, even if that is damaged. */
  async #readSummary(): Promise<number> {
    this.#summaries = await this.store.numbers('index');
    const newest = this.#summaries.at(-1) ?? 0;
    for (const number of this.#summaries.toReversed()) {
      try {
        const [{ manifest }] = await readHeader<Summary>(this.store, numbered('index', number));
        [this.manifest, this.summarized] = [manifest, number];
        break;
      } catch (error) {
        this.warnings.push(damageOf(error));
        this.#summaries.pop();
      }
    }
    // A writer that was replaced may have left a summary among the skipped numbers.
    const isInLog = (number: number): boolean => unskipped(this.manifest, number) <= number + 1;
    this.#summaries = this.#summaries.filter(isInLog);
    return newest;
  }

  async *#parts(key: string, { log, point }: Span): AsyncGenerator<FoundPart> {
    for (let next = log?.first ?? Infinity; next <= (log?.last ?? 0);) {
      const { parts, last, copies } = await this.#partsFrom(next);
      for (const part of parts) {
        const isOwn = part.key === key && part.number >= next && part.number <= (log?.last ?? 0);
        if (isOwn && part.end.index > point.index) yield { ...part, copies };
      }
      next = last + 1;
    }
  }

  /** Returns the parts of the log objects from `first` to `last`, and maybe of earlier ones. */
  async #partsFrom(first: number): Promise<Chapter> {
    const { store } = this;
    if (first > this.summarized) return { parts: this.recent, last: Infinity, copies: null };
    const last = this.#summaries.find((number) => number >= first) ?? this.summarized;
    const name = numbered('index', last);
    const [{ since, parts }, end] = await readHeader<Summary>(store, name);
    let whole: Promise<Uint8Array> | null = null;
    const read = (): Promise<Uint8Array> =>
      (whole ??= store.get(name).then((all) => all.subarray(end)));
    if (since < first) return { parts, last, copies: { name, read } };
    const next = unskipped(this.manifest, first);
    if (next > first) return { parts: [], last: next - 1, copies: null };
    // A summary is missing, but the log has the same parts.
    const found = await readHeader<Step>(store, numbered('log', first));
    return { parts: placed(...found), last: first, copies: null };
  }

  async #read(part: FoundPart): Promise<Uint8Array> {
    const { copy, copies, offset, bytes } = part;
    if (copy !== undefined && copies !== null) {
      const sealed = (await copies.read()).subarray(copy, copy + bytes);
      return this.store.unseal(sealed, labelOf(part), copies.name);
    }
    const name = numbered('log', part.number);
    return this.store.unseal(await this.store.get(name, { offset, bytes }), labelOf(part), name);
  }
}

interface Chapter {
  readonly parts: readonly PlacedPart[];
  readonly last: number;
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

function damageOf(error: unknown): string {
  if (error instanceof QuorliteError && error.code === 'corrupt') return messageOf(error);
  throw error;
}

function* range(first: number, last: number): Generator<number> {
  for (let number = first; number <= last; number++) yield number;
}
