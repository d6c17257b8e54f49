// Tier: long

/** A write that gets no worker thread fails with a code that invites another attempt. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { type Database, open } from '../../src/index.ts';

/** Writes that call a function need a worker, and the file `gate` decides how that one starts. */
const MODULE = `
  import { readFileSync } from 'node:fs';
  import { setTimeout } from 'node:timers/promises';
  const gate = () => readFileSync(import.meta.dirname + '/gate', 'utf8');
  if (gate() === 'broken') throw new Error('This thread cannot start');
  while (gate() !== 'open') await setTimeout(10);
  export const twice = (n) => 2 * n;
  export const endThread = () => process.exit();`;

const INSERT = 'INSERT INTO t VALUES (twice(1))';
const SOON = { timeoutMs: 1000 };

test('a write without a thread is no error of its SQL, and can be repeated', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-no-thread-'));
  const setGate = (state: string) => fs.writeFileSync(join(folder.path, 'gate'), state);
  const functions = join(folder.path, 'functions.mjs');
  fs.writeFileSync(functions, MODULE);
  setGate('open');
  await using db = await open({ directory: join(folder.path, 'data'), functions });
  await db.execute('CREATE TABLE t (n)');
  // On a slow machine, any statement can leave a worker behind, also one of `open()`.
  await db.query('SELECT twice(1)');
  setGate('broken');
  await endThreads(db);
  await assert.rejects(db.execute(INSERT), { code: 'disk', message: /cannot start/ });

  setGate('shut');
  await assert.rejects(db.execute(INSERT, [], SOON), { code: 'timeout' });
  await assert.rejects(
    db.transaction((tx) => tx.execute(INSERT, [], SOON)),
    { code: 'transaction-ended' },
  );

  let attempts = 0;
  await db.transaction(
    async (tx) => {
      if (++attempts === 2) setGate('open');
      const limit = attempts === 1 ? SOON : {};
      await tx.execute('INSERT INTO t VALUES (1)', [], limit);
      await tx.execute(INSERT, [], limit);
    },
    { retries: 1 },
  );
  assert.equal(attempts, 2);
  assert.deepEqual(await db.query('SELECT n FROM t'), [{ n: 1 }, { n: 2 }]);
});

/** Ends the running workers one by one, until a statement needs a new one. */
async function endThreads(db: Database): Promise<void> {
  for (;;) {
    const failure = await db.execute('INSERT INTO t VALUES (endThread())').then(String, String);
    if (failure.includes('This thread cannot start')) return;
    assert.match(failure, /worker thread exited/);
  }
}
