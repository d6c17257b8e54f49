import { ByteReader } from '../../base/pure/bytes.ts';
import type { Value } from '../../base/pure/value.ts';
import { readTypedValue } from '../result/typed-reader.ts';
import { CHANGES_VERSION, FLAG, KIND } from './layout.ts';
import { type ChangedTable, readTable } from './table.ts';

/** The values of a row, one for each column of its table; those of generated columns are null. */
export type RowValues = readonly Value[];

/** One row change or schema change of a transaction. */
export type Change =
  | {
      readonly kind: 'insert' | 'update' | 'delete';
      readonly table: ChangedTable;
      /** The old row; null for an insert. */
      readonly before: ChangedRow | null;
      /** The new row; null for a delete. */
      readonly after: ChangedRow | null;
    }
  | { readonly kind: 'schema'; readonly sql: string };

/** A row before or after a change. */
export interface ChangedRow {
  /** The rowid, or 0 in a WITHOUT ROWID table. */
  readonly rowid: number | bigint;
  readonly values: RowValues;
}

/**
 * Decodes the output of `ChangesWriter` item by item. A null item marks the end of a transaction.
 * An integer is returned as a number if it fits exactly, and otherwise as a bigint. If `bigints` is
 * true, all integers are bigints.
 *
 * Reading stops at malformed data or an unknown version; check `isWhole` afterwards.
 */
export class ChangesReader {
  readonly #reader: ByteReader;
  readonly #bigints: boolean;
  readonly #tables: ChangedTable[] = [];
  /** Whether the input may contain a schema change. If false, it has only row changes. */
  readonly mayChangeSchema: boolean;

  constructor(bytes: Uint8Array, bigints = false) {
    this.#bigints = bigints;
    this.#reader = new ByteReader(bytes);
    if (this.#reader.u8() !== CHANGES_VERSION) this.#reader.fail();
    this.mayChangeSchema = (this.#reader.u8() & FLAG.schema) !== 0;
    for (let left = this.#reader.varint(); left > 0 && !this.#reader.failed; left--)
      this.#tables.push(readTable(new ByteReader(this.#reader.blob())));
  }

  /** The tables whose rows may have changed. */
  get tables(): readonly ChangedTable[] {
    return this.#tables;
  }

  /** Whether all input was read and was well-formed. */
  get isWhole(): boolean {
    return !this.#reader.failed && this.#reader.left === 0;
  }

  *items(): Generator<Change | null> {
    while (this.#reader.left > 0) {
      const item = this.#item();
      if (this.#reader.failed) return;
      yield item;
    }
  }

  #item(): Change | null {
    const reader = this.#reader;
    const kind = reader.u8();
    if (kind === KIND.end) return null;
    if (kind === KIND.schema) return { kind: 'schema', sql: reader.text() };
    const table = this.#tables[reader.varint()];
    if (table === undefined) {
      reader.fail();
      return null;
    }
    const row = this.#row(table);
    if (kind === KIND.insert) return { kind: 'insert', table, before: null, after: row };
    if (kind === KIND.delete) return { kind: 'delete', table, before: row, after: null };
    if (kind !== KIND.update) reader.fail();
    return { kind: 'update', table, before: row, after: this.#after(row) };
  }

  #row({ columns }: ChangedTable): ChangedRow {
    const rowid = this.#rowid();
    return { rowid, values: columns.map(() => readTypedValue(this.#reader, this.#bigints)) };
  }

  #after({ values }: ChangedRow): ChangedRow {
    const rowid = this.#rowid();
    const changed = [...values];
    for (;;) {
      const column = this.#reader.varint();
      if (column === 0 || column > values.length) {
        if (column > 0) this.#reader.fail();
        return { rowid, values: changed };
      }
      changed[column - 1] = readTypedValue(this.#reader, this.#bigints);
    }
  }

  #rowid(): number | bigint {
    const value = readTypedValue(this.#reader, this.#bigints);
    if (typeof value === 'number' || typeof value === 'bigint') return value;
    this.#reader.fail();
    return 0;
  }
}
