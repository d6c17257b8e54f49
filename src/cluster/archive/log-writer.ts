import { ByteReader } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import {
  advance,
  labelOf,
  type Manifest,
  type Part,
  type PlacedPart,
  type Step,
} from './manifest.ts';
import { ahead, encodeObject, type Writer } from './objects.ts';
import { placed, type Reader } from './reader.ts';
import type { Entries } from './supply.ts';
import { numbered } from './vault.ts';

/**
 * A summary follows this many log objects. A new writer and a restore read those since the last.
 */
const OBJECTS_PER_SUMMARY = 128;

/** Up to this size, a summary repeats the entries, so that a restore needs one request for all. */
const COPIED_BYTES_MAX = 1_048_576;

/** Another writer has added the object that this one wanted to add. */
export class Overtaken extends QuorliteError {}

/** Appends to the log of an archive. Each object is created only if no other writer was first. */
export class LogWriter {
  readonly manifest: Manifest;
  readonly writer: Writer;
  #summarized: number;
  #recent: { readonly part: PlacedPart; readonly sealed: Uint8Array | null }[];
  #copiedBytes = 0;

  constructor(writer: Writer, { manifest, summarized, recent }: Reader) {
    [this.writer, this.manifest, this.#summarized] = [writer, manifest, summarized];
    this.#recent = recent.map((part) => ({ part, sealed: null }));
  }

  /** Adds one log object. @throws {Overtaken} or the store's error; the manifest then stays */
  async append(
    change: Omit<Step, 'number' | 'parts'>,
    entries: ReadonlyMap<string, Entries>,
  ): Promise<void> {
    const { vault, random } = this.writer;
    const [parts, bodies] = [[] as Part[], [] as Uint8Array[][]];
    let offset = 0;
    for (const [key, { blocks, end }] of entries) {
      if (blocks.length === 0) continue;
      const after = this.manifest.databases[key]?.spans.at(-1)?.end.index ?? 0;
      const sealed = vault.seal(blocks, labelOf({ key, after, end }), random);
      const bytes = sealed.reduce((sum, { length }) => sum + length, 0);
      parts.push({ key, after, end, offset, bytes });
      bodies.push(sealed);
      offset += bytes;
    }
    const step: Step = { ...change, number: this.manifest.number + 1, parts };
    const name = numbered('log', step.number);
    const object = encodeObject(this.writer, name, step, bodies.flat());
    if (!(await vault.create(name, object))) throw new Overtaken('moved', `${name} already exists`);
    advance(this.manifest, step);
    this.#copiedBytes += offset;
    const isCopied = this.#copiedBytes <= COPIED_BYTES_MAX;
    for (const part of placed(step, 4 + new ByteReader(object).u32())) {
      const sealed = isCopied ? object.subarray(part.offset, part.offset + part.bytes) : null;
      this.#recent.push({ part, sealed });
    }
  }

  /** Writes a summary, if at least `least` log objects have none. */
  async summarize(least: number = OBJECTS_PER_SUMMARY): Promise<void> {
    const { manifest } = this;
    if (manifest.number - this.#summarized < least) return;
    let offset = 0;
    const parts = this.#recent.map(({ part, sealed }) => {
      offset += sealed?.length ?? 0;
      return sealed === null ? part : { ...part, copy: offset - sealed.length };
    });
    const copies = this.#recent.flatMap(({ sealed }) => sealed ?? []);
    const name = numbered('index', manifest.number);
    const header = { manifest, since: this.#summarized, parts };
    // If another writer was first, its summary says the same.
    await this.writer.vault.create(name, encodeObject(this.writer, name, header, copies));
    [this.#summarized, this.#recent, this.#copiedBytes] = [manifest.number, [], 0];
  }

  /**
   * A writer that was away for long can create a log object whose predecessor has expired.
   *
   * @throws {Overtaken} if the log has a later object than this writer's last
   */
  async checkNewest(): Promise<void> {
    const after = numbered('log', this.manifest.number);
    if ((await this.writer.vault.numbers('log', { after })).length > 0)
      throw new Overtaken('moved', `another writer has continued after ${after}`);
  }

  /**
   * Deletes the objects that the manifest does not need, and returns whether that were all. A base
   * that was begun after `beforeMs` stays, because it may be added later.
   */
  async clean(beforeMs: number): Promise<boolean> {
    const { vault } = this.writer;
    const spans = Object.values(this.manifest.databases).flatMap((one) => one.spans);
    const needed = spans.reduce(
      (least, { log }) => Math.min(least, log?.first ?? least),
      this.#summarized,
    );
    const bases = new Set(spans.map(({ id }) => id));
    const unused = (await vault.list('base')).flatMap((name) => {
      const [, id, ms] = /^base\/((\d+)-\w+)-\d+$/.exec(name) ?? [];
      return id === undefined || bases.has(id) ? [] : { name, isOld: Number(ms) < beforeMs };
    });
    const names = unused.filter(({ isOld }) => isOld).map(({ name }) => name);
    const numbers = async (folder: string): Promise<string[]> =>
      (await vault.numbers(folder, { before: numbered(folder, needed) })).map((one) =>
        numbered(folder, one),
      );
    const all = [names, await numbers('index'), await numbers('log')].flat();
    for await (const _ of ahead(all, (name) => vault.remove(name)));
    return names.length === unused.length;
  }
}
