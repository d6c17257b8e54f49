import { BUILT_IN } from '../../base/pure/built-in.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { literal } from './cell.ts';
import { csvRecords } from './csv.ts';
import { ScriptError } from './plan.ts';
import { nameOf } from './rows.ts';
import type { Session } from './session.ts';

/** The target table of an import, and the number of leading records to skip. */
export interface Import {
  readonly table: string;
  readonly skip: number;
}

/**
 * Inserts CSV records into a table, and returns how many were inserted. Values are sent as text,
 * and SQLite converts them according to the column types. If the table does not exist, it is
 * created with the column names in the first record.
 *
 * @throws {QuorliteError} naming the line that failed; the records before it are inserted
 */
export async function importCsv(
  session: Session,
  source: AsyncIterable<string>,
  { table, skip }: Import,
): Promise<number> {
  const columns = await session.rowsOf(
    `SELECT name FROM ${BUILT_IN}.pragma_table_info(${literal(table)})`,
  );
  let width = columns.rows.length;
  let count = -skip;
  session.isQuiet = true;
  try {
    for await (const { fields, line } of csvRecords(source)) {
      if (count++ < 0) continue;
      if (width === 0) {
        const names = fields.map((name) => `${nameOf(name)} TEXT`).join(', ');
        await session.add({ sql: `CREATE TABLE ${nameOf(table)} (${names})`, line });
        width = fields.length;
        count = 0;
        continue;
      }
      if (fields.length !== width) {
        const text = `line ${line} has ${fields.length} fields, but the table has ${width} columns`;
        throw new QuorliteError('invalid-request', text);
      }
      const values = fields.map(literal).join(', ');
      await session.add({ sql: `INSERT INTO ${nameOf(table)} VALUES (${values})`, line });
    }
    await session.flush();
    return Math.max(0, count);
  } catch (error) {
    const isPlaced = error instanceof ScriptError;
    // A `ScriptError` means that a statement failed. After any other error, such as a malformed
    // record, still insert the records that were buffered before the error.
    if (!isPlaced) await session.flush();
    const text = `Cannot import${isPlaced ? ` line ${error.line}` : ''}: ${messageOf(error)}`;
    throw new QuorliteError('sql', text, { cause: error });
  } finally {
    session.isQuiet = false;
  }
}
