/**
 * Executes a push of Turso's client as one transaction, which the first error rolls back. As an
 * ordinary batch it would go on after an error, and commit the rest.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { memoryShare } from '../../base/system/memory.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { LIBSQL_SESSION, type SessionState } from '../../sqlite/request/session-state.ts';
import type { HranaResult } from '../../sqlite/result/hrana-results.ts';
import { errorJson, type Json } from './answer.ts';
import { HranaError } from './error.ts';
import { isOvertaken, positionCheckOf } from './push-position.ts';
import { PIECE_BYTES, piecesOf } from './push-steps.ts';
import { FIND_DELETE_TRIGGER, isDelete, withReplace } from './replaced-rows.ts';
import type { Stream } from './stream.ts';

/** Another replica may have added the column, and SQLite has no IF NOT EXISTS for that. */
const ADD_COLUMN = /^\s*ALTER\s+TABLE\b.*\bADD\b/is;
const COLUMN_EXISTS = /duplicate column name/;

const ROLLBACK_IF_OPEN: Statement = {
  sql: 'ROLLBACK',
  positional: [],
  named: [],
  condition: { kind: 'not', condition: { kind: 'autocommit' } },
};

/** The client looks only for errors. */
const PUSHED =
  '{"type":"ok","response":{"type":"batch","result":{"step_results":[],"step_errors":[]}}}';

/** An error quotes this much of its statement. */
const SHOWN_LENGTH_MAX = 100;

/** The bodies of the large pushes that are running, or waiting for their turn to write. */
let heldBytes = 0;

/** Returns the session of a push. Like the replica, it checks foreign keys only if asked to. */
export function pushSession(foreignKeys: boolean): SessionState {
  return { ...LIBSQL_SESSION, foreignKeys, recursiveTriggers: false };
}

/**
 * Runs a push on a new stream, closes the stream, and returns the response.
 *
 * @throws {HranaError} @throws {QuorliteError}
 */
export async function runPush(stream: Stream, body: Buffer): Promise<Json> {
  const bytes = body.length > PIECE_BYTES ? body.length : 0;
  if (bytes > 0 && heldBytes > 0 && heldBytes + bytes > memoryShare('bodies'))
    throw new QuorliteError('overloaded', 'Cannot push: too many large pushes are running');
  heldBytes += bytes;
  let result = PUSHED;
  try {
    await runPieces(stream, body);
  } catch (cause) {
    if (!(cause instanceof Rejection)) throw cause;
    // The client ignores the errors of some steps, but not that of the request.
    result = `{"type":"error","error":${errorJson(cause.code, cause.message)}}`;
  } finally {
    heldBytes -= bytes;
    stream.close();
  }
  return [`{"baton":null,"base_url":null,"results":[${result}]}`];
}

/** The failure of one statement of a push. */
class Rejection extends HranaError {}

async function runPieces(stream: Stream, body: Buffer): Promise<void> {
  const restoresReplace = await mayRunDeleteTrigger(stream, body);
  let pending: Statement[] = [];
  const send = async (isLast: boolean): Promise<void> => {
    const statements = restoresReplace ? withReplace(pending) : pending;
    pending = [];
    await runAll(stream, statements, isLast);
  };
  for (const { statements, isLast } of piecesOf(body)) {
    for (const statement of statements) {
      const check = positionCheckOf(statement);
      if (check !== null) pending.push(check);
      pending.push(statement);
      // Only its message tells whether the push may go on.
      if (ADD_COLUMN.test(statement.sql)) await send(false);
    }
    // Both halves of a REPLACE must be in one request.
    const last = pending.at(-1);
    const held = last !== undefined && isDelete(last) ? pending.splice(-1) : [];
    if (pending.length > 0) await send(isLast);
    pending = held;
  }
}

async function mayRunDeleteTrigger(stream: Stream, body: Buffer): Promise<boolean> {
  if (!body.includes('"sql":"DELETE FROM ')) return false;
  if (body.includes('"sql":"CREATE TRIGGER ')) return true;
  const statements = [{ sql: FIND_DELETE_TRIGGER, positional: [], named: [] }];
  const [result] = await stream.run({ statements, wantsRows: true }, { mayStayOpen: false });
  return result?.kind !== 'result' || parsed(result).rows.length > 0;
}

/** Runs each statement only if the one before it has succeeded. @throws {Rejection} */
async function runAll(stream: Stream, given: readonly Statement[], isLast: boolean): Promise<void> {
  const chain = given.map(({ sql, positional, named }, at): Statement => {
    const statement = { sql, positional, named };
    return at === 0 ? statement : { ...statement, condition: { kind: 'ok', step: at - 1 } };
  });
  const statements = isLast ? [...chain, ROLLBACK_IF_OPEN] : chain;
  const results = await stream.run({ statements, wantsRows: false }, { mayStayOpen: !isLast });
  const at = results.findIndex(({ kind }) => kind === 'error');
  const failure = results[at];
  if (failure === undefined) return;
  const { code, message } = parsed(failure);
  const sql = statements[at]?.sql ?? '';
  if (ADD_COLUMN.test(sql) && COLUMN_EXISTS.test(message)) return;
  if (isOvertaken(sql, message))
    throw new Rejection(code, 'Cannot push: another attempt has stored these changes. Push again');
  const text = `Cannot push, and nothing was changed: ${message}`;
  throw new Rejection(code, `${text}, in ${sql.slice(0, SHOWN_LENGTH_MAX)}`);
}

/** The fields of a result or of an error, according to its kind. */
function parsed({ json }: HranaResult): { rows: unknown[]; code: string; message: string } {
  return JSON.parse(Buffer.from(json).toString()) as ReturnType<typeof parsed>;
}
