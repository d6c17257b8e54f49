/**
 * History consists of blocks, on a node's disk and in an archive. docs/internals/formats.md has
 * the files. A block of *entries* leads from one state to a later one. *Undo* blocks lead from a
 * checkpoint back to the previous one, so history needs no second copy of the database.
 */

import { checksum } from '../../base/disk/crc.ts';
import { ByteReader, ByteWriter, toHex } from '../../base/pure/bytes.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import {
  compress,
  decompress,
  looksRandom,
  uncompressedFrameBytes,
  writeUncompressed,
} from '../state/zstd.ts';

/** "QLH1" */
const MAGIC = 0x31484c51;
const KINDS = ['entries', 'undo'] as const;
const DIGEST_BYTES = 16;

/** A block ends with the first entry that fills it, and an entry has at most 64 MiB of pages. */
const PAYLOAD_BYTES_MAX = 268_435_456;

/** The length of a block's header. */
export const HEAD_BYTES = 97;

/** A header ends with the checksum of the payload, and with its own. */
const PAYLOAD_SUM_AT = HEAD_BYTES - 8;
const HEAD_SUM_AT = HEAD_BYTES - 4;

/** A block is written when it holds this much. Compressing it takes about a millisecond. */
export const BLOCK_BYTES = 262_144;

/** A committed state of a database. */
export interface Point {
  readonly index: Index;
  readonly digest: string;
  /** The time of the commit. It is 0 for the empty state before the first entry. */
  readonly clockMs: number;
  /** The replicated PRAGMA values, encoded by `packSettings`. */
  readonly settings: number;
}

/** A state that `main.db` has had. */
export interface Checkpoint extends Point {
  readonly pageCount: number;
  /** The CRC-32 of the CRC-32s of all pages. */
  readonly sum: number;
}

/** A log entry without its term. */
export type KeptEntry = Pick<Entry, 'index' | 'data'>;

/** What a block says about itself. */
export interface BlockFacts {
  readonly kind: (typeof KINDS)[number];
  /** The earlier state. A block of entries has 0 for `pageCount` and `sum`. */
  readonly from: Checkpoint;
  readonly to: Omit<Point, 'settings'>;
}

/** The header of a block. */
export interface BlockHead extends BlockFacts {
  /** The size of the whole block. */
  readonly bytes: number;
}

/** Encodes a block. It is compressed, unless its content already is, as that of large entries. */
export function encodeBlock({ kind, from, to }: BlockFacts, payload: Uint8Array): Uint8Array {
  const packed = looksRandom(payload) ? null : compress(payload);
  const length = packed?.length ?? uncompressedFrameBytes(payload);
  const writer = new ByteWriter(HEAD_BYTES + length);
  writer.u32(MAGIC).u8(KINDS.indexOf(kind)).u32(length);
  for (const { index, clockMs, digest } of [from, to])
    writer.u53(index).u53(clockMs).raw(Buffer.from(digest, 'hex'));
  writer.u53(from.settings).u32(from.pageCount).u32(from.sum).u32(0).u32(0);
  if (packed === null) writeUncompressed(writer, payload);
  else writer.raw(packed);
  const block = writer.view();
  writer.patchU32(PAYLOAD_SUM_AT, checksum(block.subarray(HEAD_BYTES)));
  writer.patchU32(HEAD_SUM_AT, checksum(block.subarray(0, HEAD_SUM_AT)));
  return block;
}

/** Decodes the header with which `block` begins. Returns null if it is damaged. */
export function decodeHead(block: Uint8Array): BlockHead | null {
  const reader = new ByteReader(block);
  const [magic, kind, length] = [reader.u32(), KINDS[reader.u8()], reader.u32()];
  const point = (): BlockFacts['to'] => ({
    index: reader.u53(),
    clockMs: reader.u53(),
    digest: toHex(reader.raw(DIGEST_BYTES)),
  });
  const [start, to] = [point(), point()];
  const from = { ...start, settings: reader.u53(), pageCount: reader.u32(), sum: reader.u32() };
  reader.u32();
  const isIntact = reader.u32() === checksum(block.subarray(0, HEAD_SUM_AT));
  if (reader.failed || magic !== MAGIC || kind === undefined || !isIntact) return null;
  return { kind, from, to, bytes: HEAD_BYTES + length };
}

/** Returns the checksum of a header, which covers that of the payload. */
export function headSumOf(block: Uint8Array): number {
  return new ByteReader(block, HEAD_SUM_AT).u32();
}

/** Whether a block has the bytes with which it was written. */
export function isIntact(block: Uint8Array): boolean {
  if (decodeHead(block)?.bytes !== block.length) return false;
  return new ByteReader(block, PAYLOAD_SUM_AT).u32() === checksum(block.subarray(HEAD_BYTES));
}

/** Returns the payload of an intact block. */
export function payloadOf(block: Uint8Array): Uint8Array {
  return decompress(block.subarray(HEAD_BYTES), PAYLOAD_BYTES_MAX);
}

/** Collects copies of the entries that follow a state, in the form of a block's payload. */
export class EntriesWriter {
  /** The size of the entries themselves. */
  dataBytes = 0;
  readonly #from: Point;
  readonly #payload: ByteWriter;
  #lastIndex: Index;

  /** `entries` are the first ones. */
  constructor(from: Point, entries: readonly KeptEntry[]) {
    this.#from = from;
    this.#payload = new ByteWriter(entries.reduce((sum, { data }) => sum + data.length + 8, 16));
    this.#lastIndex = from.index;
    for (const entry of entries) this.add(entry);
  }

  add({ index, data }: KeptEntry): void {
    this.#payload.varint(index - this.#lastIndex).blob(data);
    this.#lastIndex = index;
    this.dataBytes += data.length;
  }

  /** Returns the block. `to` is the state after the last entry. */
  encode(to: Point): Uint8Array {
    const from = { ...this.#from, pageCount: 0, sum: 0 };
    return encodeBlock({ kind: 'entries', from, to }, this.#payload.view());
  }
}

/** Encodes the entries that lead from one state to another. */
export function encodeEntries(from: Point, to: Point, entries: readonly KeptEntry[]): Uint8Array {
  return new EntriesWriter(from, entries).encode(to);
}

/** Returns the entries of an intact block. */
export function entriesOf(block: Uint8Array): KeptEntry[] {
  const [reader, entries] = [new ByteReader(payloadOf(block)), [] as KeptEntry[]];
  for (let index = decodeHead(block)?.from.index ?? 0; reader.left > 0 && !reader.failed;) {
    index += reader.varint();
    entries.push({ index, data: reader.blob() });
  }
  return entries;
}
