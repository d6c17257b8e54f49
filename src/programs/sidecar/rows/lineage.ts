// Records which write gave each column of a row its value, and which earlier writes that write had
// seen. Times decide which value wins. What a write has seen decides only whether the value that it
// replaces is a conflict, which must be saved.

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { TAG } from '../../../sqlite/result/typed-layout.ts';
import { malformedRow } from './row.ts';
import { hashOf, type Version } from './version.ts';

/** Identifies one write. */
export interface Dot {
  readonly time: bigint;
  /** The node that made the write, as returned by `writerOf`. */
  readonly writer: number;
}

/** A write, and for each other writer the last write that it replaced, directly or indirectly. */
export interface Stamp extends Dot {
  readonly seen: readonly Dot[];
}

/** The writes that a row's values come from. */
export interface Lineage {
  /** The insert. Rows with different births are different rows, although they have one key. */
  readonly birth: Stamp;
  /** The last update of each column that has changed since the insert, by column id. */
  readonly updates: ReadonlyMap<number, Stamp>;
  /** The rows that it refers to, by column id; see references.ts. */
  readonly parents: ReadonlyMap<number, Parent>;
  /**
   * When the key of a deleted row was used for another one, if it was. It names a writer only if
   * that one has made both the deletion and the insert.
   */
  readonly reuse: Dot | null;
}

/** The insert of a row that another refers to, with the key and hash that the writer saw. */
export interface Parent extends Dot {
  readonly key: bigint;
  readonly hash: number;
}

/** Writers from this number on are unknown. The rest of the number is the hash of the row. */
const UNKNOWN_WRITER = 2 ** 32;

/** In a row's data, the lineage is a blob with this column id. It comes before the values. */
const LINEAGE_ID = 0;

/**
 * `reuse` is encoded as the update of a column with this id, and a parent with this plus the id of
 * its column. Release 0.3 ignores them.
 */
const PARENT_ID = 2 ** 20;

const PLAIN: Omit<Lineage, 'birth'> = { updates: new Map(), parents: new Map(), reuse: null };
const scratch = new ByteWriter();

/** Returns the number that stands for a node in stamps. */
export function writerOf(node: string): number {
  return hashOf(Buffer.from(node)) % UNKNOWN_WRITER;
}

/**
 * Returns the lineage of a row that carries none: it was found by a scan, or written by release
 * 0.2. Equal copies of such a row get equal births.
 */
export function impliedBy({ time, hash }: Version): Lineage {
  return { birth: { time, writer: UNKNOWN_WRITER + hash, seen: [] }, ...PLAIN };
}

/** Returns the lineage of a new row. `replaced` is that of the row that had its key before. */
export function inserted(dot: Dot, replaced: Lineage | null): Lineage {
  const earlier = replaced === null ? [] : [replaced.birth, ...replaced.updates.values()];
  return { birth: stampAfter(dot, earlier), ...PLAIN };
}

/** Returns the stamp of a write that has seen `earlier`. */
export function stampAfter({ time, writer }: Dot, earlier: readonly Stamp[]): Stamp {
  const seen: Dot[] = [];
  for (const stamp of earlier) {
    for (const dot of [stamp, ...stamp.seen]) {
      const at = seen.findIndex((one) => one.writer === dot.writer);
      if (dot.writer === writer || (seen[at]?.time ?? -1n) >= dot.time) continue;
      seen[at < 0 ? seen.length : at] = { time: dot.time, writer: dot.writer };
    }
  }
  return { time, writer, seen };
}

/** Returns the write that a column's value comes from. */
export function stampOf({ birth, updates }: Lineage, column: number): Stamp {
  return updates.get(column) ?? birth;
}

/** Returns the time of the last write of `writer` that a lineage knows, or 0. */
export function lastTimeOf({ birth, updates }: Lineage, writer: number): bigint {
  return [birth, ...updates.values()]
    .flatMap((stamp) => [stamp, ...stamp.seen])
    .reduce((last, dot) => (dot.writer === writer && dot.time > last ? dot.time : last), 0n);
}

/** Returns a positive number if `left` wins, a negative one if `right` does, and 0 if equal. */
export function compareDots(left: Dot, right: Dot): number {
  return left.time === right.time ? left.writer - right.writer : Number(left.time - right.time);
}

/** Whether the write `later` has seen `earlier`. For an unknown writer, the times must tell. */
export function hasSeen(later: Stamp, earlier: Dot): boolean {
  if (later.writer === earlier.writer) return later.time >= earlier.time;
  if (later.writer >= UNKNOWN_WRITER)
    return earlier.writer < UNKNOWN_WRITER ? later.time >= earlier.time : later.time > earlier.time;
  return later.seen.some(({ writer, time }) => writer === earlier.writer && time >= earlier.time);
}

/** Encodes a lineage: the birth, and then the column id and stamp of each update. */
export function encodeLineage({ birth, updates, parents, reuse }: Lineage): Uint8Array {
  const write = (stamp: Stamp): void => {
    scratch.varint(stamp.seen.length);
    for (const { writer, time } of [stamp, ...stamp.seen]) scratch.varint(writer).i64(time);
  };
  scratch.reset();
  write(birth);
  for (const [column, stamp] of updates) {
    scratch.varint(column);
    write(stamp);
  }
  for (const [column, { time, writer, key, hash }] of parents) {
    scratch.varint(PARENT_ID + column);
    write({ time, writer, seen: [{ writer: UNKNOWN_WRITER + hash, time: key }] });
  }
  if (reuse !== null) {
    scratch.varint(PARENT_ID);
    write({ ...reuse, seen: [] });
  }
  return Buffer.from(scratch.view());
}

/** Decodes the output of `encodeLineage`. @throws {QuorliteError} `corrupt` */
export function decodeLineage(bytes: Uint8Array): Lineage {
  const reader = new ByteReader(bytes);
  const readDot = (): Dot => {
    const dot = { writer: reader.varint(), time: reader.i64() };
    if (reader.failed) throw malformedRow();
    return dot;
  };
  const read = (): Stamp => {
    const count = reader.varint();
    const { writer, time } = readDot();
    const seen: Dot[] = [];
    while (seen.length < count) seen.push(readDot());
    return { time, writer, seen };
  };
  const birth = read();
  const updates = new Map<number, Stamp>();
  let { parents, reuse } = PLAIN;
  while (reader.left > 0) {
    const [id, stamp] = [reader.varint(), read()];
    const {
      time,
      writer,
      seen: [seen],
    } = stamp;
    if (id < PARENT_ID) updates.set(id, stamp);
    else if (seen === undefined) reuse = { time, writer };
    else {
      const parent = { time, writer, key: seen.time, hash: seen.writer - UNKNOWN_WRITER };
      parents = new Map(parents).set(id - PARENT_ID, parent);
    }
  }
  return { birth, updates, parents, reuse };
}

/** Returns a row's data, given its encoded values and lineage. */
export function withLineage(values: Uint8Array, lineage: Uint8Array | null): Uint8Array {
  if (lineage === null) return values;
  scratch.reset();
  return Buffer.from(scratch.u8(LINEAGE_ID).u8(TAG.blob).blob(lineage).raw(values).view());
}

/** Returns the encoded lineage in a row's data, or null if it has none. */
export function lineageIn(data: Uint8Array): Uint8Array | null {
  return data[0] === LINEAGE_ID ? new ByteReader(data, 2).blob() : null;
}
