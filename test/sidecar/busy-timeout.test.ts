// Tier: long

// A Python program with the default busy timeout of 5 s writes while its sidecar catches up.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';

import { World } from '../../sim/sidecar/world.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { Table } from '../../src/programs/sidecar/rows/table.ts';
import { repetitions } from '../soak.ts';
import { shows } from './machines.ts';
import { PYTHON_APPLICATION, PYTHON_TABLES } from './python.ts';
import { series, TABLE } from './sql.ts';

const BACKLOG = { transactions: repetitions({ usual: 300, soak: 600 }), rowsEach: 100 };

/** The receiving machine is slow by this much, so that the backlog takes at least 9 s. */
const THOUSAND_ROWS_MS = 9000 / ((BACKLOG.transactions * BACKLOG.rowsEach) / 1000);

/** With this many shards, one read of each returns the whole backlog. */
const SHARDS = 12;

test('the application writes while the backlog of a running sidecar is applied', async (t) => {
  assert.equal(await catchUp(t, 'running', SHARDS), '');
});

// Triggers cannot see commits, so a sidecar keeps transactions whole only by sending all that it
// has missed as one. The limit is in docs/reference/sidecar.md, "What the application needs".
test('expected failure: the backlog of a stopped sidecar outlasts the busy timeout', async (t) => {
  assert.match(await catchUp(t, 'stopped', 1), /\nsqlite3.OperationalError: database is locked\n$/);
});

/** One machine writes the backlog, and another applies it. Returns the latter's Python errors. */
async function catchUp(
  t: TestContext,
  sender: 'running' | 'stopped',
  shards: number,
): Promise<string> {
  await using world = await World.start(shards);
  const schema = `${TABLE} ${PYTHON_TABLES}`;
  const [a, b] = [world.add(schema), world.add(schema, SYSTEM_CLOCK)];
  await world.converge();
  if (sender === 'stopped') a.crash();
  for (let count = 0; count < BACKLOG.transactions; count++) {
    world.write(a, `INSERT INTO t (v) SELECT n FROM (${series(BACKLOG.rowsEach, '0')})`);
    if (sender === 'running' && count % 10 === 9) await a.step('collect');
  }
  await world.settle(a);
  using python = spawn('python3', [PYTHON_APPLICATION, b.path, b.node]);
  const ended = Promise.all([text(python.stderr), text(python.stdout), once(python, 'close')]);
  await shows(b.app, 'SELECT count(*) > 0 FROM entry', '1');
  slowDown(t);
  while (await b.step('receive'));
  python.stdin.end();
  const [errors] = await ended;
  const rows = BACKLOG.transactions * BACKLOG.rowsEach;
  assert.deepEqual(b.rows('SELECT count(*) FROM t'), [[rows]]);
  assert.equal(python.exitCode, errors === '' ? 0 : 1);
  return errors;
}

function slowDown(t: TestContext): void {
  const { put } = Table.prototype;
  const never = new Int32Array(new SharedArrayBuffer(4));
  let count = 0;
  // A mock of the test runner would record each call, with its stack.
  Table.prototype.put = function (cells) {
    if (++count % 1000 === 0) Atomics.wait(never, 0, 0, THOUSAND_ROWS_MS);
    put.call(this, cells);
  };
  t.after(() => (Table.prototype.put = put));
}
