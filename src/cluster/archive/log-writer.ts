import { assert, must } from '../../base/pure/assert.ts';
import { ByteReader } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { decodeHead } from '../../database/history/block.ts';
import {
  advance,
  labelOf,
  lastSpanOf,
  type Manifest,
  type Part,
  type PlacedPart,
  type Step,
} from './manifest.ts';
import { ahead, encodeObject, type Output } from './objects.ts';
import { placed, type Reader } from './reader.ts';
import { numbered } from './sealed-store.ts';
import type { Entries } from './sources.ts';

/** A summary follows at least this many log objects. A reader needs those since the last one. */
const OBJECTS_PER_SUMMARY = 128;

/**
 * A summary repeats every database, so it waits until the log objects since the last one have as
 * many rows. Reading one more object counts as this many.
 */
const ROWS_PER_OBJECT = 4;

/** Up to this size, a summary repeats the entries, so that a restore needs one request for all. */
const COPIED_BYTES_MAX = 1_048_576;

/** Another writer has added the object that this one wanted to add. */
export class Overtaken extends QuorliteError {}

/** Appends to the log of an archive. Each object is created only if no other writer was first. */
export class LogWriter {
  readonly manifest: Manifest;
  readonly output: Output;
  /**
   * Whether an upload that has failed, here or on an earlier writer, may still arrive. The next log
   * object takes its name, so it is written even without news.
   */
  isUnsettled = true;
  #summarized: number;
  /** How many databases the last summary has. */
  #summaryRows: number;
  #recent: { readonly part: PlacedPart; readonly sealed: Uint8Array | null }[];
  #copiedBytes = 0;

  constructor(output: Output, { manifest, summarized, recent }: Reader) {
    this.output = output;
    this.manifest = manifest;
    this.#summarized = summarized;
    this.#summaryRows = Object.keys(manifest.databases).length;
    this.#recent = recent.map((part) => ({ part, sealed: null }));
  }

  get isSummaryDue(): boolean {
    const objects = this.manifest.number - this.#summarized;
    const rows = objects * ROWS_PER_OBJECT + this.#recent.length;
    return objects >= OBJECTS_PER_SUMMARY && rows >= this.#summaryRows;
  }

  /** Adds one log object. @throws {Overtaken} or the store's error; the manifest then stays */
  async append(
    change: Omit<Step, 'number' | 'parts'>,
    entries: ReadonlyMap<string, Entries>,
  ): Promise<void> {
    const { store, random } = this.output;
    const parts: Part[] = [];
    const bodies: Uint8Array[][] = [];
    let offset = 0;
    for (const [key, some] of entries) {
      if (some.blocks.length === 0) continue;
      this.#assertFit(key, some);
      const range = { key, after: some.after.index, end: some.end };
      const sealed = store.seal(some.blocks, labelOf(range), random);
      const bytes = sealed.reduce((sum, { length }) => sum + length, 0);
      parts.push({ ...range, offset, bytes });
      bodies.push(sealed);
      offset += bytes;
    }
    const step: Step = { ...change, number: this.manifest.number + 1, parts };
    const name = numbered('log', step.number);
    const object = encodeObject(this.output, name, step, bodies.flat());
    this.isUnsettled = true;
    if (!(await store.create(name, object))) throw new Overtaken('moved', `${name} already exists`);
    this.isUnsettled = false;
    advance(this.manifest, step);
    this.#copiedBytes += offset;
    const isCopied = this.#copiedBytes <= COPIED_BYTES_MAX;
    for (const part of placed(step, 4 + new ByteReader(object).u32())) {
      const sealed = isCopied ? object.subarray(part.offset, part.offset + part.bytes) : null;
      this.#recent.push({ part, sealed });
    }
  }

  /** Writes a summary, unless the newest log object has one. */
  async summarize(): Promise<void> {
    const { manifest } = this;
    if (manifest.number === this.#summarized) return;
    let offset = 0;
    const parts = this.#recent.map(({ part, sealed }) => {
      offset += sealed?.length ?? 0;
      return sealed === null ? part : { ...part, copy: offset - sealed.length };
    });
    const copies = this.#recent.flatMap(({ sealed }) => sealed ?? []);
    const name = numbered('index', manifest.number);
    const header = { manifest, since: this.#summarized, parts };
    // If another writer was first, its summary says the same.
    await this.output.store.create(name, encodeObject(this.output, name, header, copies));
    this.#summarized = manifest.number;
    this.#summaryRows = Object.keys(manifest.databases).length;
    this.#recent = [];
    this.#copiedBytes = 0;
  }

  /**
   * A writer that was away for long can create a log object whose predecessor has expired.
   *
   * @throws {Overtaken} if the log has a later object than this writer's last
   */
  async checkNewest(): Promise<void> {
    const after = numbered('log', this.manifest.number);
    if ((await this.output.store.numbers('log', { after })).length > 0)
      throw new Overtaken('moved', `another writer has continued after ${after}`);
  }

  /**
   * Deletes the objects that the manifest does not need, and returns whether that were all. A base
   * stays unless `isOld` holds for its beginning, because it may be added later.
   */
  async clean(isOld: (begunMs: number) => boolean): Promise<boolean> {
    const { store } = this.output;
    const spans = Object.values(this.manifest.databases).flatMap((one) => one.spans);
    const needed = spans.reduce(
      (least, { log }) => Math.min(least, log?.first ?? least),
      this.#summarized,
    );
    const bases = new Set(spans.map(({ id }) => id));
    const unused = (await store.list('base')).flatMap((name) => {
      const [, id, ms] = /^base\/((\d+)-\w+)-\d+$/.exec(name) ?? [];
      return id === undefined || bases.has(id) ? [] : { name, isOld: isOld(Number(ms)) };
    });
    const names = unused.filter(({ isOld }) => isOld).map(({ name }) => name);
    const numbers = async (folder: string): Promise<string[]> =>
      (await store.numbers(folder, { before: numbered(folder, needed) })).map((one) =>
        numbered(folder, one),
      );
    const all = [names, await numbers('index'), await numbers('log')].flat();
    for await (const _ of ahead(all, (name) => store.remove(name)));
    return names.length === unused.length;
  }

  /** Asserts that blocks lead from the end of a group's last span to a later one, without a gap. */
  #assertFit(key: string, { after, blocks, end }: Entries): void {
    const span = lastSpanOf(must(this.manifest.databases[key], () => `The manifest lacks ${key}`));
    assert(span.end.digest === after.digest, () => `${key} does not end at ${after.index}`);
    let reached = after.index;
    for (const block of blocks) {
      const { from, to } = must(decodeHead(block), () => `A block of ${key} is malformed`);
      const fits = from.index <= reached && reached < to.index;
      assert(fits, () => `The block ${from.index} to ${to.index} of ${key} is not at ${reached}`);
      reached = to.index;
    }
    assert(reached === end.index, () => `The blocks of ${key} end at ${reached}, not ${end.index}`);
  }
}
