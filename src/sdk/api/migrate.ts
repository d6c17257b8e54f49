/**
 * Applies migrations. Each is one request with one transaction, whose first write is the record of
 * the migration. The primary key of that record lets only one process apply it, so no lock is
 * needed, and the death of a process leaves nothing to clean up.
 *
 * Foreign keys are handled as in https://www.sqlite.org/lang_altertable.html#otheralter: off during
 * the transaction, and checked before the commit if they were on.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { placeIn } from '../../base/pure/sql-place.ts';
import { abortable } from '../../base/system/abortable.ts';
import { warnOnce } from '../../base/system/warn-once.ts';
import type { Condition, Statement } from '../../sqlite/request/command.ts';
import {
  LIBSQL_SESSION,
  type SessionState,
  SQLITE_SESSION,
} from '../../sqlite/request/session-state.ts';
import type { ScriptStatement } from '../../sqlite/text/splitter.ts';
import {
  type MigrationFile,
  type MigrationFolder,
  type MigrationScript,
  readMigrations,
} from './migrations/files.ts';
import { type MigrationRecords, pendingOf, planMigrations } from './migrations/plan.ts';
import { type CallOptions, type Defaults, sqlRequestOf } from './options.ts';
import type { Outcome, Port, SqlResponse } from './port.ts';
import { resultsOf } from './result.ts';
import { Sql, sql } from './sql.ts';
import { StatementError } from './statement-error.ts';

/** Options of `migrate`. `timeoutMs` is the time limit for each file. */
export type MigrateOptions = Pick<CallOptions, 'timeoutMs' | 'signal'>;

/** The database to migrate, and the defaults of its calls. */
export interface Parts {
  readonly port: Port;
  readonly defaults: Defaults;
}

type Send = (
  statements: readonly Statement[],
  session?: SessionState,
  call?: 'execute' | 'query',
) => Promise<SqlResponse>;

/** A statement of a migration's request, and how to explain its failure. */
interface Step {
  readonly statement: Statement;
  readonly explain?: (message: string, offset: number) => string;
}

const CREATE_RECORDS = sql`CREATE TABLE IF NOT EXISTS quorlite_migrations (
  name TEXT PRIMARY KEY, checksum TEXT NOT NULL, applied_at TEXT NOT NULL) WITHOUT ROWID`;
const READ_RECORDS = sql`SELECT name, checksum FROM quorlite_migrations`;

const READ_KEYS = sql`PRAGMA foreign_keys`;

/** Not a PRAGMA, because a leader of release 0.2 would apply that to all clients. */
const WITHOUT_KEYS: SessionState = { ...SQLITE_SESSION, foreignKeys: false };

// SQL has no assertion outside triggers. These statements fail by calling json() with bad text.
const FAIL_IF_KEYS_ARE_ON = sql`SELECT json('!' || foreign_keys) FROM pragma_foreign_keys
  WHERE foreign_keys`;
const FAIL_IF_KEYS_ARE_BROKEN = sql`SELECT json('!' || parent) FROM pragma_foreign_key_check`;
const FIND_BROKEN_KEY = sql`SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1`;
const FIND_UNCHECKED_KEY = sql`SELECT "table", parent FROM pragma_foreign_key_check
  LIMIT (SELECT NOT foreign_keys FROM pragma_foreign_keys)`;

/** Implements `Quorlite.migrate`. */
export async function migrate(
  folder: string | URL,
  options: MigrateOptions,
  parts: Parts,
): Promise<string[]> {
  const send = sendOf(options, parts);
  return applyAll(await scriptsOf(readMigrations(folder), send), send);
}

/** Returns the function that sends the requests of a migration to the database of `port`. */
export function sendOf(options: MigrateOptions, { port, defaults }: Parts): Send {
  return (statements, session, call = 'execute') => {
    const atLeastIndex = call === 'query' ? port.index : 0;
    const request = { ...sqlRequestOf(statements, options, defaults), session, atLeastIndex };
    return abortable(() => port[call](request), request.signal);
  };
}

/** Applies files in order. Returns the names of those that no other process has applied first. */
export async function applyAll(scripts: readonly MigrationScript[], send: Send): Promise<string[]> {
  const applied: string[] = [];
  for (const { file, statements } of scripts) {
    const failure = await apply(file, statements, send);
    if (failure === null) applied.push(file.name);
    // It is no failure if another process has applied the file.
    else if (pendingOf([file], await recordsOf(send)).length > 0) throw failure;
  }
  if (applied.length > 0) await warnOfOrphans(applied, send);
  return applied;
}

/** Returns what the database has yet to apply. Throws if any of that must not run. */
export async function scriptsOf(
  folder: MigrationFolder,
  send: Send,
): Promise<readonly MigrationScript[]> {
  const { scripts, warnings } = planMigrations(folder, await recordsOf(send));
  for (const warning of warnings) warnOnce('QUORLITE_MIGRATIONS', warning);
  return scripts;
}

async function recordsOf(send: Send): Promise<MigrationRecords> {
  const [, records] = resultsOf(await send([CREATE_RECORDS, READ_RECORDS]));
  return new Map(records?.rows.map((row) => [row['name'], row['checksum']]));
}

/**
 * If a database stores no value for foreign keys, libSQL's clients enforce them and `apply` does
 * not check them. This check follows the commit, so that its time cannot make a migration fail.
 */
async function warnOfOrphans(applied: readonly string[], send: Send): Promise<void> {
  const warn = (text: string): void =>
    warnOnce('QUORLITE_MIGRATIONS', `After the migration ${applied.at(-1)}, ${text}`);
  try {
    if (!(await hasKeys(send, LIBSQL_SESSION))) return;
    const [found] = (await send([FIND_UNCHECKED_KEY], undefined, 'query')).outcomes;
    const problem =
      found?.kind === 'error'
        ? `foreign keys could not be checked: ${found.message}`
        : describeBrokenKey(found, 'a new file');
    if (problem !== null) warn(`${problem}. Set the database's foreignKeys to true or false`);
  } catch (error) {
    // The files are applied, so a timeout or a lost connection must not report a failure.
    if (!(error instanceof QuorliteError)) throw error;
    warn(`foreign keys could not be checked: ${error.message}. Run PRAGMA foreign_key_check`);
  }
}

async function hasKeys(send: Send, session?: SessionState): Promise<boolean> {
  return Number(resultsOf(await send([READ_KEYS], session))[0]?.rows[0]?.['foreign_keys']) === 1;
}

/** Applies one file. Returns null, or the error of the statement that rolled it back. */
async function apply(
  file: MigrationFile,
  statements: readonly ScriptStatement[],
  send: Send,
): Promise<StatementError | null> {
  const steps = stepsOf(file, statements);
  const checksKeys = await hasKeys(send);
  const last = steps.length - 1;
  const check = last + 1;
  const all = [
    ...steps.map(({ statement }, at) => (at === 0 ? statement : onlyIf(statement, ok(at - 1)))),
    onlyIf(checksKeys ? FAIL_IF_KEYS_ARE_BROKEN : sql`SELECT 1`, ok(last)),
    onlyIf(FIND_BROKEN_KEY, failed(check)),
    onlyIf(sql`COMMIT`, ok(last), not(failed(check))),
    onlyIf(sql`ROLLBACK`, not({ kind: 'autocommit' })),
  ];
  const { outcomes } = await send(all, { ...WITHOUT_KEYS, stopsAtError: true });
  const at = outcomes.findIndex(({ kind }) => kind === 'error');
  const outcome = outcomes[at];
  if (outcome?.kind !== 'error') return null;
  const broken = at === check ? describeBrokenKey(outcomes[check + 1], 'the file') : null;
  const offset = outcome.place?.offset ?? 0;
  const reason = broken ?? steps[at]?.explain?.(outcome.message, offset) ?? outcome.message;
  const text = `Cannot apply the migration ${file.name}, so it was rolled back: ${reason}`;
  return new StatementError(
    text,
    broken === null ? outcome.code : 'SQLITE_CONSTRAINT_FOREIGNKEY',
    0,
  );
}

function stepsOf(
  { name, text, checksum }: MigrationFile,
  statements: readonly ScriptStatement[],
): Step[] {
  return [
    { statement: sql`BEGIN IMMEDIATE` },
    {
      statement: sql`INSERT INTO quorlite_migrations VALUES (${name}, ${checksum}, datetime())`,
    },
    {
      // A leader of release 0.2 ignores the session, and a DROP TABLE would delete child rows.
      statement: FAIL_IF_KEYS_ARE_ON,
      explain: () => 'the leader cannot switch foreign keys off. Upgrade all nodes first',
    },
    ...statements.map(({ text: own, start }) => ({
      statement: new Sql(own),
      explain: (message: string, offset: number) =>
        `line ${placeIn(text, start + offset).line}: ${message}`,
    })),
  ];
}

function describeBrokenKey(found: Outcome | undefined, place: string): string | null {
  if (found?.kind !== 'done' || found.values.length === 0) return null;
  const [table, parent] = found.values;
  return (
    `a row of ${String(table)} refers to a missing row of ${String(parent)}. Foreign key actions ` +
    `do not run in a migration: update or delete such rows in ${place}`
  );
}

function onlyIf(statement: Statement, ...conditions: readonly Condition[]): Statement {
  return { ...statement, condition: { kind: 'and', conditions } };
}

function ok(step: number): Condition {
  return { kind: 'ok', step };
}

function failed(step: number): Condition {
  return { kind: 'error', step };
}

function not(condition: Condition): Condition {
  return { kind: 'not', condition };
}
