import assert from 'node:assert/strict';

import type { ReadLevel } from '../../src/base/pure/read-level.ts';
import type { Value } from '../../src/base/pure/value.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import type { Statement, Work } from '../../src/sqlite/request/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../src/sqlite/result/format.ts';

const FORMAT = formatToNumber(PLAIN_FORMAT);

/** The result of one statement, in rqlite's JSON format. */
export interface Result {
  readonly columns?: readonly string[];
  readonly values?: readonly (readonly unknown[])[];
  readonly last_insert_id?: number;
  readonly rows_affected?: number;
  readonly error?: string;
}

/** A SQL string, or an array of a SQL string followed by its parameter values. */
export type TestStatement = string | readonly [string, ...Value[]];

/** Builds a request that runs `statements` and returns their results as plain JSON. */
export function workOf(
  statements: readonly TestStatement[],
  { rows = false, transaction = false }: Partial<Pick<Work, 'rows' | 'transaction'>> = {},
): Work {
  return { statements: statements.map(statementOf), transaction, rows, format: FORMAT };
}

/** Runs statements in one request and returns their results. */
export async function execute(
  database: Database,
  statements: readonly TestStatement[],
  options: { readonly transaction?: boolean; readonly timeoutMs?: number } = {},
): Promise<{ readonly results: readonly Result[]; readonly index: number }> {
  const reply = await database.execute({
    work: workOf(statements, { transaction: options.transaction ?? false }),
    timeoutMs: options.timeoutMs ?? 30_000,
    forward: true,
  });
  return { results: parse(reply.body), index: reply.index };
}

/** Runs read-only statements on one snapshot and returns their results. */
export async function read(
  database: Database,
  statements: readonly TestStatement[],
  level: ReadLevel = 'linearizable',
): Promise<readonly Result[]> {
  const reply = await database.query({
    work: workOf(statements, { rows: true }),
    level,
    timeoutMs: 60_000,
    ...NO_BOUNDS,
    forward: true,
  });
  return parse(reply.body);
}

/** Runs a query and returns its rows. */
export async function rows(
  database: Database,
  statement: TestStatement,
  level: ReadLevel = 'linearizable',
): Promise<readonly (readonly unknown[])[]> {
  const [result] = await read(database, [statement], level);
  if (result?.error !== undefined) throw new Error(result.error);
  return result?.values ?? [];
}

function statementOf(statement: TestStatement): Statement {
  if (typeof statement === 'string') return { sql: statement, positional: [], named: [] };
  const [sql, ...positional] = statement;
  return { sql, positional, named: [] };
}

function parse(body: Uint8Array): readonly Result[] {
  return JSON.parse(`[${new TextDecoder().decode(body)}]`) as Result[];
}

/** Asserts that all nodes report the same digest and have the same pages on disk. */
export async function requireEqual(database: Database): Promise<void> {
  for (const full of [false, true]) {
    const { nodes } = await database.verify({ timeoutMs: 30_000, full });
    assert.equal(new Set(nodes.map(({ hash }) => hash)).size, 1, JSON.stringify(nodes));
    assert.match(nodes[0]?.hash ?? '', /^[0-9a-f]{32}/);
  }
}
