import { must } from '../../../base/pure/assert.ts';
import type { HistoryPart } from '../../../database/changes/history-files.ts';
import { ValueRow } from '../../../sqlite/result/value-row.ts';
import { type Change, type ChangedRow, ChangesReader } from '../../../sqlite/rows/reader.ts';
import { encodeTable } from '../../../sqlite/rows/table.ts';
import { ChangesWriter, type WrittenTable } from '../../../sqlite/rows/writer.ts';
import { valueOf } from '../rows/cell.ts';
import { RowCodec } from '../rows/codec.ts';
import { dropSql } from '../schema/objects.ts';
import { decodeRevision, type Revision } from '../schema/revision.ts';
import { ROWS, SCHEMA, SENDER, SETTINGS, storedRow, TENURES } from './layout.ts';

const OWN = new Set([ROWS, SCHEMA, SENDER, SETTINGS, TENURES]);

interface Shown extends WrittenTable {
  readonly codec: RowCodec;
}

/**
 * The cluster stores the rows of all application tables in one internal table per shard. This
 * function converts changes of that table back into changes of the application's tables.
 * Transactions keep their ids. `revisionOf` looks up a schema revision by its number.
 */
export async function showChanges(
  { records, through }: HistoryPart,
  revisionOf: (number: number) => Promise<Revision | undefined>,
): Promise<HistoryPart> {
  const writer = new ChangesWriter(Infinity);
  const tables = new Map<number, Shown>();
  const shown = [];
  for (const record of records) {
    const reader = new ChangesReader(record.bytes);
    if (!reader.tables.some(({ name }) => OWN.has(name))) {
      shown.push(record);
      continue;
    }
    for (const change of reader.items()) {
      if (change === null) writer.end();
      else if (change.kind === 'schema' || change.after === null) continue;
      else if (change.table.name === SCHEMA) writer.schema(statementOf(change.after));
      else if (change.table.name === ROWS) {
        const { revision } = storedRow(change.after.values);
        const table =
          tables.get(revision) ??
          tableOf(
            must(await revisionOf(revision), () => `There is no schema revision ${revision}`),
          );
        tables.set(revision, table);
        writeChange(writer, table, change);
      }
    }
    shown.push(...writer.take().map((bytes) => ({ ...record, bytes })));
  }
  return { records: shown, through };
}

function statementOf({ values }: ChangedRow): string {
  const { kind, name, sql } = decodeRevision(String(values[1]));
  return sql ?? dropSql({ kind, name });
}

function tableOf({ name, columns }: Revision): Shown {
  const shown = columns.map((column) => ({ ...column, isGenerated: false }));
  return { bytes: encodeTable({ name, columns: shown }), place: -1, codec: new RowCodec(columns) };
}

function writeChange(
  writer: ChangesWriter,
  table: Shown,
  change: Exclude<Change, { kind: 'schema' }>,
): void {
  const rows = [change.before, change.after].map((row) => row && storedRow(row.values));
  const [before = null, after = null] = rows.map(
    (row) => row?.data && new ValueRow(table.codec.decode(row.data).map(valueOf)),
  );
  const key = rows[1]?.key;
  const rowid = typeof key === 'bigint' ? key : 0n;
  if (before !== null && after !== null)
    writer.update(table, { rowidBefore: rowid, rowidAfter: rowid, before, after });
  else if (after !== null) writer.insert(table, rowid, after);
  else if (before !== null) writer.delete(table, rowid, before);
}
