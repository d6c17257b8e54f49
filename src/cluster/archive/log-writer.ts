import { isDeepStrictEqual } from 'node:util';

import { assert, must } from '../../base/pure/assert.ts';
import { ByteReader } from '../../base/pure/bytes.ts';
import { decodeHead } from '../../database/history/block.ts';
import { NO_RUNS, runsUpTo } from '../../database/state/runs.ts';
import { numbered } from './encrypted-store.ts';
import {
  advance,
  firstNeededOf,
  labelOf,
  lastSpanOf,
  lastWritten,
  type Manifest,
  type Part,
  type PlacedPart,
  type PlacedStep,
  runsAfterEnd,
  type Step,
} from './manifest.ts';
import { encodeObject, type Output } from './objects.ts';
import { checkCreated, Outdated } from './outdated.ts';
import { placed, type Reader } from './reader.ts';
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

/** A log object that is ready for its upload. */
export interface LogObject {
  readonly step: Step;
  readonly bytes: Uint8Array;
}

/** Appends to the log of an archive. */
export class LogWriter {
  readonly manifest: Manifest;
  readonly output: Output;
  /** The log object of the newest summary, or 0. */
  summarized: number;
  /** On a store without conditional uploads, the end of the numbers that this writer may use. */
  readonly #reserved: number | null;
  /** How many databases the last summary has. */
  #summaryRows: number;
  #recent: { readonly part: PlacedPart; readonly sealed: Uint8Array | null }[];
  #copiedBytes = 0;
  #lastStep: PlacedStep | null;

  constructor(output: Output, reader: Reader, reserved: number | null) {
    const { manifest, summarized, recent } = reader;
    this.#lastStep = reader.lastStep;
    this.output = output;
    this.manifest = manifest;
    this.summarized = summarized;
    this.#reserved = reserved;
    this.#summaryRows = Object.keys(manifest.databases).length;
    this.#recent = recent.map((part) => ({ part, sealed: null }));
  }

  get isSummaryDue(): boolean {
    const objects = this.manifest.number - this.summarized;
    const rows = objects * ROWS_PER_OBJECT + this.#recent.length;
    return objects >= OBJECTS_PER_SUMMARY && rows >= this.#summaryRows;
  }

  /** Encodes the next log object. */
  encode(
    change: Omit<Step, 'number' | 'afterMs' | 'parts'>,
    entries: ReadonlyMap<string, Entries>,
  ): LogObject {
    const { store, random } = this.output;
    const parts: Part[] = [];
    const bodies: Uint8Array[][] = [];
    let offset = 0;
    for (const [key, some] of entries) {
      if (some.blocks.length === 0) continue;
      this.#assertFit(key, some);
      const range = { key, after: some.after.index, end: some.end };
      const encrypted = store.encrypt(some.blocks, labelOf(range), random);
      const bytes = encrypted.reduce((sum, { length }) => sum + length, 0);
      const optional = { ...this.#newRuns(key, some), ...(some.blobs && { blobs: some.blobs }) };
      parts.push({ ...range, ...optional, offset, bytes });
      bodies.push(encrypted);
      offset += bytes;
    }
    const { number, timeMs: afterMs } = this.manifest;
    const step: Step = { ...change, number: number + 1, afterMs, parts, ...this.#previous };
    const name = numbered('log', step.number);
    return { step, bytes: encodeObject(this.output, name, step, bodies.flat()) };
  }

  /**
   * Uploads a log object. After a failure it may still arrive, so no other may take its place.
   *
   * @throws {Outdated} or the store's error; the manifest then stays
   */
  async append({ step, bytes }: LogObject): Promise<void> {
    const { store } = this.output;
    const name = numbered('log', step.number);
    if (step.number > (this.#reserved ?? Infinity))
      throw new Outdated('moved', 'the writer has used all its numbers');
    checkCreated(name, await store.add(name, bytes, this.#reserved === null));
    // No name conflicts with that of another writer then, but each begins with keys of its own.
    const keys = this.#reserved === null ? [] : await store.numbers('keys', store.keys.number);
    if (keys[0] !== undefined) throw Outdated.by(numbered('keys', keys[0]));
    advance(this.manifest, step);
    this.#copiedBytes += step.parts.reduce((sum, part) => sum + part.bytes, 0);
    const isCopied = this.#copiedBytes <= COPIED_BYTES_MAX;
    this.#lastStep = [step, 4 + new ByteReader(bytes).u32()];
    for (const part of placed(...this.#lastStep)) {
      const encrypted = isCopied ? bytes.subarray(part.offset, part.offset + part.bytes) : null;
      this.#recent.push({ part, sealed: encrypted });
    }
  }

  /** Lets the log go on after `number`. `repairedMs` is the present time if it was damaged. */
  async restart(number: number, repairedMs: number | null): Promise<void> {
    const { manifest } = this;
    const after = lastWritten(manifest);
    const needed = this.firstNeeded;
    const earlier = manifest.skipped?.filter((one) => one.through >= needed && one.after < after);
    manifest.skipped = [...(earlier ?? []), { after, through: number }];
    manifest.number = number;
    if (repairedMs !== null) manifest.repairedMs = Math.floor(repairedMs);
    await this.summarize();
  }

  /** The oldest log object or summary that a reader may need. */
  get firstNeeded(): number {
    return firstNeededOf(this.manifest, this.summarized);
  }

  /** Writes a summary, unless the newest log object has one. */
  async summarize(): Promise<void> {
    const { manifest } = this;
    if (manifest.number === this.summarized) return;
    let offset = 0;
    const parts = this.#recent.map(({ part, sealed: encrypted }) => {
      offset += encrypted?.length ?? 0;
      return encrypted === null ? part : { ...part, copy: offset - encrypted.length };
    });
    const copies = this.#recent.flatMap(({ sealed: encrypted }) => encrypted ?? []);
    const name = numbered('index', manifest.number);
    const header = { manifest, since: this.summarized, parts };
    // If another writer was first, its summary says the same.
    const bytes = encodeObject(this.output, name, header, copies);
    const { store } = this.output;
    const creation = await store.add(name, bytes, this.#reserved === null);
    // The store has refused the request. Without the condition, it succeeds or gives the reason.
    if (creation === 'unsupported') await store.add(name, bytes, false);
    this.summarized = manifest.number;
    this.#summaryRows = Object.keys(manifest.databases).length;
    this.#recent = [];
    this.#copiedBytes = 0;
  }

  /** Empty if a summary has taken the place of the last header. */
  get #previous(): Pick<Step, 'previous'> {
    if (this.#lastStep?.[0].number !== this.manifest.number) return {};
    const [{ previous: _, ...step }, end] = this.#lastStep;
    return { previous: [step, end] };
  }

  /** Empty if the entries begin no run. */
  #newRuns(key: string, entries: Entries): Pick<Part, 'runs'> {
    const archived = must(this.manifest.databases[key], () => `The manifest lacks ${key}`);
    const runs = runsAfterEnd(archived, entries.runs && runsUpTo(entries.runs, entries.end.index));
    const known = archived.runs ?? NO_RUNS;
    return runs === known || isDeepStrictEqual(runs, known) ? {} : { runs };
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
