import { ByteReader } from '../../../base/pure/bytes.ts';
import type { Value } from '../../../base/pure/value.ts';
import type { Statement } from '../../../sqlite/request/command.ts';

/** A log entry of release 0.1: the statements of one request, which every node executed. */
export interface Command {
  /** Whether the first error rolls back all statements. */
  readonly transaction: boolean;
  /** Whether a statement that reads is run to its last row. */
  readonly rows: boolean;
  /** The time of `now`, in milliseconds since 1970. */
  readonly clockMs: number;
  /** The seed of `random()`, in two halves. */
  readonly seed: readonly [low: number, high: number];
  readonly statements: readonly Statement[];
}

const VERSION = 1;
const STATEMENTS_KIND = 1;

/** Decodes a log entry. Returns null if it has no statements, as for a strong read. */
export function decodeCommand(bytes: Uint8Array): Command | null {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== VERSION || reader.u8() !== STATEMENTS_KIND) return null;
  const flags = reader.u8();
  const clockMs = reader.u53();
  const seed = [reader.u32(), reader.u32()] as const;
  const texts = readMany(reader, reader.varint(), () => reader.text());
  const statements = readMany(reader, reader.varint(), () => {
    const sql = texts[reader.varint()] ?? '';
    // The lowest bit says whether named values follow the positional ones.
    const counts = reader.varint();
    const positional = readMany(reader, counts >>> 1, () => readValue(reader));
    const namedCount = counts % 2 === 1 ? reader.varint() : 0;
    const named = readMany(reader, namedCount, () => [reader.text(), readValue(reader)] as const);
    return { sql, positional, named };
  });
  if (reader.failed) return null;
  return { transaction: (flags & 1) !== 0, rows: (flags & 2) !== 0, clockMs, seed, statements };
}

/** Reads a list of `count` items, or fewer if the bytes end. */
export function readMany<T>(reader: ByteReader, count: number, read: () => T): T[] {
  const items: T[] = [];
  while (items.length < count && !reader.failed) items.push(read());
  return items;
}

function readValue(reader: ByteReader): Value {
  switch (reader.u8()) {
    case 1: {
      const zigzag = reader.varint();
      return BigInt(zigzag % 2 === 0 ? zigzag / 2 : (zigzag + 1) / -2);
    }
    case 2:
      return reader.i64();
    case 3:
      return reader.f64();
    case 4:
      return reader.text();
    case 5:
      return reader.blob();
    default:
      return null;
  }
}
