import { type ByteReader, ByteWriter } from '../../base/pure/bytes.ts';

/** A column of a table whose rows change. */
export interface ChangedColumn {
  readonly name: string;
  /** The position in the primary key, starting at 1; 0 if the column is not in the key. */
  readonly keyPlace: number;
  /** Whether this is a generated column. Change records omit the values of generated columns. */
  readonly isGenerated: boolean;
}

/** The name and columns of a changed table. */
export interface ChangedTable {
  readonly name: string;
  readonly columns: readonly ChangedColumn[];
}

/** Encodes a table as described in `layout.ts`. */
export function encodeTable({ name, columns }: ChangedTable): Uint8Array {
  const writer = new ByteWriter(256).text(name).varint(columns.length);
  for (const { name: column, keyPlace, isGenerated } of columns)
    writer.text(column).varint(2 * keyPlace + (isGenerated ? 1 : 0));
  return writer.copy();
}

/** Decodes the output of `encodeTable`, ignoring fields appended by newer versions. */
export function readTable(reader: ByteReader): ChangedTable {
  const name = reader.text();
  const columns: ChangedColumn[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    const column = reader.text();
    const facts = reader.varint();
    columns.push({ name: column, keyPlace: facts >> 1, isGenerated: (facts & 1) === 1 });
  }
  return { name, columns };
}
