import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import { ENDED, keptIdOf } from '../../sqlite/request/kept-temporary.ts';
import { DEFER_KEYS, SQLITE_SESSION } from '../../sqlite/request/session-state.ts';
import { type Carried, Session } from './session.ts';

function requestOf(sql: string, send: () => Promise<Carried>) {
  return { statements: [{ sql, positional: [], named: [] }], mayStayOpen: true, send };
}

/** Fails `sql` in an open transaction. Returns the error's code, and what became of the token. */
async function fail(sql: string, code: ErrorCode): Promise<string> {
  const abandoned: string[] = [];
  const session = new Session({ abandon: (token) => void abandoned.push(token) });
  await session.ask(requestOf('BEGIN', () => Promise.resolve({ transaction: 'token' })));
  const error = await session
    .ask(requestOf(sql, () => Promise.reject(new QuorliteError(code, 'no'))))
    .catch((cause: unknown) => cause as QuorliteError);
  assert.deepEqual(abandoned, session.transaction?.kind === 'open' ? [] : ['token']);
  return `${error.code} ${session.transaction?.kind ?? 'ended'}`;
}

test('Session reports an unknown outcome only for a request that can commit', async () => {
  const unknown = 'unknown-outcome';
  assert.equal(await fail('SELECT CASE WHEN 1 THEN 2 END', unknown), 'transaction-ended lost');
  assert.equal(await fail('/* now */ END', unknown), 'unknown-outcome ended');
});

test('Session keeps its transaction only if a request was rejected before it ran', async () => {
  assert.equal(await fail('SELECT 1', 'too-large'), 'too-large open');
  assert.equal(await fail('SELECT 1', 'timeout'), 'timeout lost');
});

test('a failed request ends its transaction only if it would have done so anyway', async () => {
  assert.equal(await fail('ROLLBACK', 'timeout'), 'timeout ended');
  assert.equal(await fail('DELETE FROM t; COMMIT', 'timeout'), 'timeout lost');
  assert.equal(await fail('ROLLBACK; BEGIN', 'timeout'), 'timeout lost');
  assert.equal(await fail('RELEASE a', 'timeout'), 'timeout lost');
});

test('Session.branch() shares the PRAGMAs, but not the transaction', async () => {
  const session = new Session({ abandon: () => {}, state: SQLITE_SESSION });
  const branch = session.branch();
  const state = { ...SQLITE_SESSION, foreignKeys: true, switches: [DEFER_KEYS] };
  await branch.ask(requestOf('BEGIN', () => Promise.resolve({ transaction: 't', session: state })));
  assert.deepEqual([session.transaction, session.state], [null, state]);
  branch.rollBack();
  assert.deepEqual(session.state, { ...state, switches: [] });
});

/** Whether a session ends if the last of `texts` fails. The others leave a transaction open. */
async function ends(
  texts: readonly string[],
  code: ErrorCode = 'unknown-outcome',
): Promise<boolean> {
  const session = new Session({ abandon: () => {}, state: SQLITE_SESSION, keepsTemporary: true });
  for (const sql of texts.slice(0, -1)) {
    const transaction = sql === 'ROLLBACK' ? null : 'token';
    await session.ask(requestOf(sql, () => Promise.resolve({ transaction })));
  }
  const lose = (): Promise<never> => Promise.reject(new QuorliteError(code, 'no'));
  await assert.rejects(session.ask(requestOf(texts.at(-1) as string, lose)));
  return keptIdOf(session.state) === ENDED.gone;
}

test('Session ends only if a lost reply may have named its first temporary objects', async () => {
  const create = 'CREATE TEMP TABLE t (a)';
  assert.ok(await ends([create]));
  assert.ok(await ends(['SELECT 1; /* copy */ create table if not exists "Temp" . t (a)']));
  assert.ok(await ends(['CREATE VIRTUAL TABLE temp.t USING fts5 (a)']));
  assert.ok(await ends(['BEGIN', create, 'SELECT 1', 'COMMIT']));
  assert.ok(!(await ends([create], 'no-leader')));
  assert.ok(!(await ends(["CREATE TABLE temp (temp DEFAULT 'CREATE TEMP TABLE t')"])));
  assert.ok(!(await ends(['BEGIN', create])));
  assert.ok(!(await ends(['BEGIN', create, 'ROLLBACK'])));
  assert.ok(!(await ends(['BEGIN', create, 'ROLLBACK', 'BEGIN', 'COMMIT'])));
});
