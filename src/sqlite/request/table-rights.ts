import type { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';

/** The tables that a client with restricted access may read and write. */
export interface TableRights {
  /** The readable tables. Null allows reading all tables and the schema. */
  readonly reads: readonly string[] | null;
  readonly writes: readonly string[];
}

/** A table count above this limit indicates corrupt input. */
const TABLES_MAX = 65_536;

/**
 * Appends the encoded rights to `writer`: the number of readable tables plus 1 (or 0 if all tables
 * are readable), then the number of writable tables, then the table names.
 */
export function writeRights(writer: ByteWriter, { reads, writes }: TableRights): void {
  writer.varint(reads === null ? 0 : reads.length + 1).varint(writes.length);
  for (const name of [...(reads ?? []), ...writes]) writer.text(name);
}

/** Reads rights written by `writeRights`. Marks the reader as failed on malformed input. */
export function readRights(reader: ByteReader): TableRights {
  const [reads, writes] = [reader.varint(), reader.varint()];
  if (reads > TABLES_MAX || writes > TABLES_MAX) reader.fail();
  return {
    reads: reads === 0 ? null : readNames(reader, reads - 1),
    writes: readNames(reader, writes),
  };
}

function readNames(reader: ByteReader, count: number): readonly string[] {
  const names: string[] = [];
  while (names.length < count && !reader.failed) names.push(reader.text());
  return names;
}
