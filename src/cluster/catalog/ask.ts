import type { Value } from '../../base/pure/value.ts';
import type { Database } from '../../database/requests/database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';

const FORMAT = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });

/** An SQL statement, followed by the values of its parameters. */
export type Change = readonly [sql: string, ...values: Value[]];

/** Runs a query and returns its first value, or its error message. */
export async function ask(database: Database, sql: string, timeoutMs: number): Promise<string> {
  return String((await askAll(database, sql, timeoutMs))[0]);
}

/** Runs a query and returns all its values, or its error message. */
export async function askAll(
  database: Database,
  sql: string,
  timeoutMs: number,
): Promise<string[]> {
  const work = workOf([[sql]], false);
  const bounds = { ...NO_BOUNDS, timeoutMs, forward: false };
  const { body } = await database.query({ ...bounds, level: 'linearizable', work });
  const [result] = readTyped(body, false);
  return result?.kind === 'done' ? result.values.map(String) : [String(result?.message)];
}

/** Executes `sql` and returns its error message, or null on success. */
export async function run(
  database: Database,
  sql: string,
  timeoutMs: number,
): Promise<string | null> {
  const { body } = await database.execute({
    work: workOf([[sql]], false),
    timeoutMs,
    forward: false,
  });
  const [result] = readTyped(body, false);
  return result?.kind === 'error' ? result.message : null;
}

/** Stores the database's `PRAGMA foreign_keys`. Does nothing if `isOn` is undefined. */
export async function storeForeignKeys(
  database: Database,
  isOn: boolean | undefined,
  timeoutMs: number,
): Promise<void> {
  if (isOn === undefined) return;
  const work = workOf([[`PRAGMA foreign_keys = ${isOn ? 'ON' : 'OFF'}`]], false);
  await database.execute({ work, timeoutMs, forward: true });
}

/** Builds a request whose results can be parsed with `readTyped`. */
export function workOf(statements: readonly Change[], transaction: boolean): Work {
  return {
    statements: statements.map(([sql, ...positional]) => ({ sql, positional, named: [] })),
    transaction,
    rows: true,
    format: FORMAT,
  };
}
