/**
 * This node's copy of the blobs of one volume. What it lacks, or finds damaged, comes from the
 * other nodes, or else from the archive. A chunk that none of them has intact is *lost*: reading it
 * fails, but it holds up neither the log nor a new node.
 */

import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { LogLimit } from '../../base/pure/logger.ts';
import { isBytes } from '../../base/pure/realms.ts';
import { Serial } from '../../base/system/serial.ts';
import { within } from '../../base/system/waiting.ts';
import { Pace } from '../history/pace.ts';
import { GatheredChunks } from './chunks.ts';
import { type BlobDisk, BlobFiles } from './files.ts';
import {
  type BlobId,
  type BlobPiece,
  type BlobRef,
  type BlobSpan,
  chunkStartOf,
} from './format.ts';
import { BLOB_READ_BYTES, type BlobAnswer, type BlobPeers } from './peers.ts';
import { BlobPins } from './pins.ts';
import { BlobClaims } from './reach.ts';

/**
 * Returns the stored form of some whole chunks, as another node would. Those that the archive lacks
 * do not pass their checksums. Returns null if the archive cannot be read now.
 */
export type ArchivedChunks = (ref: BlobRef, chunks: BlobSpan) => Promise<Uint8Array | null>;

/** What the volumes of a node share. */
export interface BlobParts extends BlobDisk {
  readonly peers: Pick<BlobPeers, 'read'>;
  /** Returns all other members, in the order in which they should be asked. */
  readonly others: () => readonly NodeId[];
  readonly archive: ArchivedChunks | null;
  /** Called each time that a blob of the volume `key` is found to have lost chunks. */
  readonly onLost: (key: string, id: BlobId) => void;
}

/**
 * Why chunks are still missing after all members were asked: a member is `silent`, the chunks are
 * `damaged` wherever they were stored, or the blob is `unknown`, because all have deleted it.
 */
type Shortfall = 'silent' | 'damaged' | 'unknown';

/** How many blobs are fetched at a time, so that a sync overlaps a transfer. */
const FETCHES_MAX = 3;

/** A node that still lacks any further blob asks again. */
const DOUBTED_MAX = 1000;

/** Readers and the log wait no longer for the archive. A later repair asks it again. */
const ARCHIVE_MS = 20_000;

const LOG_MS = 60_000;

/** Its methods throw a `QuorliteError`. With the code `unavailable`, a later call may succeed. */
export class VolumeBlobs {
  readonly key: string;
  readonly files: BlobFiles;
  readonly claims: BlobClaims = new BlobClaims();
  readonly pins: BlobPins = new BlobPins(() => this.changes++);
  /** The blobs in which this process has found lost chunks. */
  readonly lost: Set<BlobId> = new Set();
  /** The blobs that a reader has not found whole here. The next collection checks them. */
  readonly doubted: Set<BlobId> = new Set();
  /** How many damaged spans this process has replaced. */
  repairs = 0;
  /** Grows whenever a blob may have become garbage. */
  changes = 0;
  readonly #parts: BlobParts;
  readonly #logLimit: LogLimit;
  /** The blobs that are being written. */
  readonly #writers = new Map<BlobId, Serial>();
  /** The node that has last supplied a chunk, and is asked first. */
  #supplier: NodeId | null = null;

  constructor(parts: BlobParts, key: string) {
    this.key = key;
    this.files = new BlobFiles(parts, key);
    this.#parts = parts;
    this.#logLimit = new LogLimit(parts.scope.clock, LOG_MS);
  }

  /** Whether the volume has no blob here, and no reader or writer. */
  get isUnused(): boolean {
    return this.pins.isEmpty && this.#writers.size === 0 && this.files.shards().length === 0;
  }

  /** Whether the node has stored the content, or has found it lost. See also `hasIntact`. */
  has({ id, length }: BlobRef): boolean {
    return this.files.confirmedLength(id) >= length;
  }

  /** Reads and checks this node's copy of a span. */
  hasIntact(ref: BlobRef, span: BlobSpan): boolean {
    return this.#readOwn(ref, span).missing === null;
  }

  /** Whether a blob must stay although nothing stored names it. */
  isInUse(id: BlobId): boolean {
    return this.claims.has(id) || this.#writers.has(id);
  }

  /** Returns what this node has of a span, for another node. */
  answer(id: BlobId, span: BlobSpan): BlobAnswer {
    const confirmedLength = this.files.confirmedLength(id);
    if (confirmedLength < span.to) this.#doubt(id);
    return { confirmedLength, stored: this.files.read(id, span) };
  }

  /** Stores a piece. It is durable afterwards, unless the content before it is missing. */
  put({ ref, from, stored }: BlobPiece): Promise<void> {
    return this.#write(ref.id, async () => {
      const confirmed = this.files.confirmedLength(ref.id);
      if (confirmed >= ref.length) return;
      this.files.write(ref.id, from, stored);
      if (from <= confirmed) await this.files.confirm(ref);
    });
  }

  /** Makes `has` true. @throws {QuorliteError} `not-kept` if all members have deleted the blob */
  fetch(ref: BlobRef): Promise<void> {
    return this.#write(ref.id, async () => {
      const from = this.files.confirmedLength(ref.id);
      if (from >= ref.length) return;
      for (const span of stepsOf({ from, to: ref.length })) {
        const chunks = this.#readOwn(ref, span);
        const shortfall = await this.#askOthers(chunks);
        if (shortfall !== null && shortfall !== 'damaged') throw errorOf(ref.id, shortfall);
        if (!(await this.#askArchive(chunks))) this.#onLost(ref.id);
        // Also the node's own chunks are written again: a failed sync may have dropped them.
        this.#store(chunks);
      }
      await this.files.confirm(ref);
    });
  }

  /** Fetches several blobs. `onFailure` gets each error, and ends the work if it throws. */
  async fetchAll(refs: Iterable<BlobRef>, onFailure?: (error: unknown) => void): Promise<void> {
    const { clock, signal } = this.#parts.scope;
    const pace = new Pace(clock, signal);
    // A loop that throws closes the generator, and so ends the others.
    const queue = (function* (): Generator<BlobRef> {
      yield* refs;
    })();
    const work = async (): Promise<void> => {
      for (const ref of queue) {
        await this.fetch(ref).catch(onFailure);
        if (pace.isDue) await pace.pause();
      }
    };
    const workers = Array.from({ length: FETCHES_MAX }, work);
    await Promise.allSettled(workers);
    await Promise.all(workers);
  }

  /**
   * Fills `into` with checked content from `from` on, and repairs this node's copy if need be.
   *
   * @throws {QuorliteError} `corrupt` if a chunk is lost; `not-kept` as `fetch` does
   */
  async read(ref: BlobRef, from: number, into: Uint8Array): Promise<void> {
    for (const span of stepsOf({ from, to: from + into.length })) {
      const chunks = this.#readOwn(ref, span);
      const shortfall = chunks.missing === null ? null : await this.#repair(chunks);
      if (shortfall !== null) throw errorOf(ref.id, shortfall);
      chunks.copyContent(into.subarray(span.from - from));
    }
  }

  /** Reads and repairs a blob that the node must have. Returns whether nothing is lost. */
  async verify(ref: BlobRef, pace: Pace): Promise<boolean> {
    const shortfalls = new Set<Shortfall>();
    for (const span of stepsOf({ from: 0, to: ref.length })) {
      const chunks = this.#readOwn(ref, span);
      if (pace.isDue) await pace.pause();
      if (chunks.missing === null) continue;
      const intact = chunks.found.size;
      const shortfall = await this.#askAll(chunks);
      if (shortfall !== null) shortfalls.add(shortfall);
      if (chunks.found.size > intact) await this.#replace(chunks);
    }
    if (shortfalls.has('silent')) throw errorOf(ref.id, 'silent');
    const isWhole = shortfalls.size === 0;
    if (isWhole) this.lost.delete(ref.id);
    else this.#onLost(ref.id);
    // For a lost chunk, the header tells other nodes that they need not wait for it.
    if (!this.has(ref)) await this.#write(ref.id, () => this.files.confirm(ref));
    return isWhole;
  }

  #readOwn(ref: BlobRef, span: BlobSpan): GatheredChunks {
    const chunks = new GatheredChunks(ref, span);
    this.#takeOwn(chunks);
    return chunks;
  }

  async #askAll(chunks: GatheredChunks): Promise<Shortfall | null> {
    const shortfall = await this.#askOthers(chunks);
    // Another task may have repaired this node's copy while the questions were under way.
    if (!(await this.#askArchive(chunks))) this.#takeOwn(chunks);
    return chunks.missing === null ? null : shortfall;
  }

  #takeOwn(chunks: GatheredChunks): void {
    const missing = must(chunks.missing, () => `No chunk of ${chunks.ref.id} is missing`);
    const stored = this.files.read(chunks.ref.id, missing);
    chunks.take(stored);
  }

  /** Returns whether no chunk is missing any more. */
  async #askArchive(chunks: GatheredChunks): Promise<boolean> {
    const { archive, scope } = this.#parts;
    const { ref, missing } = chunks;
    if (missing === null || archive === null) return missing === null;
    const stored = await within(scope.clock, ARCHIVE_MS, archive(ref, missing));
    if (isBytes(stored)) chunks.take(stored);
    return chunks.missing === null;
  }

  async #askOthers(chunks: GatheredChunks): Promise<Shortfall | null> {
    const { peers, others } = this.#parts;
    const { id } = chunks.ref;
    const isSupplier = (node: NodeId): number => Number(node === this.#supplier);
    let isAnySilent = false;
    let confirmed = this.files.confirmedLength(id);
    for (const node of others().toSorted((a, b) => isSupplier(b) - isSupplier(a))) {
      const { missing } = chunks;
      if (missing === null) break;
      const answer = await peers.read(node, { key: this.key, id, ...missing });
      isAnySilent ||= answer === null;
      if (answer === null) continue;
      chunks.take(answer.stored);
      confirmed = Math.max(confirmed, answer.confirmedLength);
      if (chunks.missing === null) this.#supplier = node;
    }
    if (chunks.missing === null) return null;
    if (isAnySilent) return 'silent';
    return confirmed >= chunks.missing.to ? 'damaged' : 'unknown';
  }

  /** The reader gets its bytes even if this node's disk does not take them. */
  async #repair(chunks: GatheredChunks): Promise<Shortfall | null> {
    const shortfall = await this.#askAll(chunks);
    if (shortfall === 'damaged') this.#onLost(chunks.ref.id);
    if (shortfall !== null) return shortfall;
    await this.#replace(chunks).catch((error: unknown) => {
      if (!(error instanceof QuorliteError)) throw error;
      this.#log('warn', 'Cannot repair the contents of a file', { reason: messageOf(error) });
    });
    // If the file had disappeared, it now has only the part that was read.
    if (!this.has(chunks.ref)) this.#doubt(chunks.ref.id);
    return null;
  }

  #doubt(id: BlobId): void {
    if (this.doubted.size < DOUBTED_MAX) this.doubted.add(id);
    this.changes++;
  }

  #replace(chunks: GatheredChunks): Promise<void> {
    const { id } = chunks.ref;
    return this.#write(id, async () => {
      this.#store(chunks);
      await this.files.confirm({ id, length: 0 });
      this.changes++;
      if (chunks.missing !== null) return;
      this.repairs++;
      this.#log('warn', 'Replaced damaged or missing contents of a file from another copy', { id });
    });
  }

  #store({ ref, found }: GatheredChunks): void {
    for (const [{ from }, stored] of found) this.files.write(ref.id, from, stored);
  }

  #onLost(id: BlobId): void {
    this.lost.add(id);
    this.#parts.onLost(this.key, id);
    const remedy = 'Run "quorlite doctor" for its name';
    this.#log('error', `The contents of a file are damaged on all nodes. ${remedy}`, { id });
  }

  #log(level: 'warn' | 'error', message: string, fields: Record<string, string>): void {
    if (this.#logLimit.allows(message))
      this.#parts.scope.logger[level]?.(message, { path: this.files.path, ...fields });
  }

  async #write(id: BlobId, step: () => Promise<void>): Promise<void> {
    const serial = this.#writers.get(id) ?? new Serial();
    this.#writers.set(id, serial);
    try {
      await serial.run(step);
    } finally {
      if (serial.isIdle) this.#writers.delete(id);
    }
  }
}

/** Divides a span, so that the chunks around each part fit into one answer. */
function* stepsOf(span: BlobSpan): Generator<BlobSpan> {
  for (let { from } = span; from < span.to;) {
    const to = Math.min(span.to, chunkStartOf(from) + BLOB_READ_BYTES);
    yield { from, to };
    from = to;
  }
}

function errorOf(id: BlobId, shortfall: Shortfall): QuorliteError {
  const subject = `the contents of a file (blob ${id})`;
  if (shortfall === 'damaged')
    return new QuorliteError('corrupt', `${subject} are damaged on all nodes`);
  if (shortfall === 'unknown') return new QuorliteError('not-kept', `no node keeps ${subject}`);
  return new QuorliteError('unavailable', `${subject} may be only on a node that does not answer`);
}
