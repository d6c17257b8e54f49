import { ByteReader, type ByteWriter } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { decodeRevision, encodeRevision, type Revision } from '../schema/revision.ts';
import { readCell, writeCell } from './cell.ts';
import type { Version } from './version.ts';

/** A primary key: a bigint if the key is one integer, otherwise its column values as bytes. */
export type Key = bigint | Uint8Array;

/** One version of one row, in the form in which sidecars exchange it. */
export interface Row extends Version {
  /** The cluster-wide id of the row's table. */
  readonly object: number;
  /** The number of the table's schema revision under which the row was written. */
  readonly revision: number;
  readonly key: Key;
  /** The lineage, if any, and the values from `RowCodec.encode`; null if the row is deleted. */
  readonly data: Uint8Array | null;
}

/** Encodes a row: its table id, schema revision, primary key, timestamp, hash and values. */
export function writeRow(writer: ByteWriter, row: Row): ByteWriter {
  writeCell(writer.varint(row.object).varint(row.revision), row.key);
  return writeCell(writer.i64(row.time).u53(row.hash), row.data);
}

/** Reads rows that `writeRow` wrote. @throws {QuorliteError} `corrupt` */
export function readRows(bytes: Uint8Array): Row[] {
  const reader = new ByteReader(bytes);
  const rows: Row[] = [];
  while (reader.left > 0) {
    rows.push({
      object: reader.varint(),
      revision: reader.varint(),
      key: readCell(reader) as Key,
      time: reader.i64(),
      hash: reader.u53(),
      data: readCell(reader) as Uint8Array | null,
    });
    if (reader.failed) throw malformedRow();
  }
  return rows;
}

/** Returns a row that carries a revision through the outbox. No table has the id 0. */
export function rowWith(revision: Revision): Row {
  const data = Buffer.from(encodeRevision(revision));
  return { object: 0, revision: revision.number, key: 0n, time: 0n, hash: 0, data };
}

/** Reverses `rowWith`. Returns null for a row of a table. */
export function revisionIn({ object, data }: Row): Revision | null {
  return object === 0 && data !== null ? decodeRevision(Buffer.from(data).toString()) : null;
}

/** Creates the error for a row that cannot be decoded. */
export function malformedRow(): QuorliteError {
  return new QuorliteError('corrupt', 'Cannot read a replicated row: it is malformed');
}

/** Estimates the size of a row in bytes. */
export function sizeOf({ key, data }: Row): number {
  return 32 + (typeof key === 'bigint' ? 0 : key.length) + (data?.length ?? 0);
}
