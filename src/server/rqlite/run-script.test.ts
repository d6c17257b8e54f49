import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { FakeDatabase, replyOf } from '../http/fake-database.suite.ts';
import { runScript } from './run-script.ts';

/** Runs a script. Returns its error, and the SQL that reached the database. */
async function run(script: string): Promise<{ error: string; sent: string[] }> {
  const database = new FakeDatabase();
  const sent: string[] = [];
  database.onData = ({ request }) => {
    sent.push(...request.work.statements.map(({ sql }) => sql));
    return Promise.resolve(replyOf(''));
  };
  const { error = '' } = await runScript(database, Readable.from([Buffer.from(script)]), 1000);
  return { error, sent };
}

test('runScript() rejects a script that contains ROLLBACK', async () => {
  for (const rest of [
    'ROLLBACK; DELETE FROM b;',
    'rollback',
    'ROLLBACK /* TO */ TRANSACTION "to";',
  ]) {
    const { error, sent } = await run(`BEGIN; DELETE FROM a; ${rest}`);
    assert.match(error, /contains ROLLBACK/);
    assert.deepEqual(sent, []);
  }
});

test('runScript() allows a rollback to a savepoint', async () => {
  const { error, sent } = await run('SAVEPOINT a; ROLLBACK TRANSACTION to a;');
  assert.equal(error, '');
  assert.deepEqual(sent.slice(-2), ['ROLLBACK TRANSACTION to a;', 'COMMIT']);
});
