import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { type FakeAnswer, refusal, type Seen } from '../../../sdk/remote/fake-server.suite.ts';
import { RQLITE_COMMANDS } from '../../compat/rqlite/commands.ts';
import { FakeShell } from '../fake-shell.suite.ts';

const NODE = { id: 'n1', addr: 'a:2', version: '1', voter: true, reachable: true, leader: true };

/** A fake node that serves status responses in rqlite's format. */
function node({ target }: Seen): FakeAnswer {
  const documents: Readonly<Record<string, unknown>> = {
    '/status': {
      build: { version: '9' },
      store: { raft: { term: 3 } },
      extensions: { names: ['x'] },
    },
    '/debug/vars': { cmdline: ['a', 'b'], http: { user_reaps: 1 } },
    '/db/load': { results: [] },
    '/reap': { snapshots_reaped: 1, wals_checkpointed: 2 },
    '/nodes': target.includes('ver=2') ? { nodes: [NODE] } : { n1: NODE },
  };
  const [route = ''] = target.split('?');
  return { body: JSON.stringify(documents[route] ?? {}) };
}

test("status commands print the node's response", async () => {
  await using fake = await FakeShell.start(node);
  assert.equal(await fake.run('.expvar http'), 'http:\n  user_reaps: 1\n');
  assert.equal(await fake.run('.expvar'), 'cmdline:\n  0: a\n  1: b\nhttp:\n  user_reaps: 1\n');
  assert.equal(await fake.run('.status store.raft.term'), 'store.raft.term: 3\n');
  await assert.rejects(fake.run('.status store.x'), { message: /there is no x$/ });
  assert.equal(await fake.run('.extensions'), 'x\n');
  assert.equal(await fake.run('.reap'), 'snapshots reaped: 1, WALs checkpointed: 2\n');
  assert.match(await fake.run('.nodes'), /^\| n1 \| +\| a:2 +\| leader \| yes +\| 1 +\|$/m);
  assert.equal(await fake.run('.ready'), 'ready\n');
  fake.server.script = () => refusal(503, '[+]node ok\n[+]leader does not exist');
  assert.equal(await fake.run('.ready'), 'not ready\n');
});

test('commands that change the cluster send the same requests as rqlite', async () => {
  await using fake = await FakeShell.start(node);
  const lines = ['.snapshot', '.snapshot 10', '.stepdown', '.stepdown n2', '.remove n2'];
  for (const line of lines) assert.equal(await fake.run(line), '');
  const asked = fake.server.seen.map(({ method, target, body }) => {
    return `${method} ${target.replace(/[?&]db=main/, '')} ${body}`.trim();
  });
  assert.deepEqual(asked, [
    'POST /snapshot',
    'POST /snapshot?trailing_logs=10',
    'POST /leader?wait',
    'POST /leader?wait {"id":"n2"}',
    'DELETE /remove {"id":"n2"}',
  ]);
  await assert.rejects(fake.run('.remove'), { message: /specify a node/ });
  await assert.rejects(fake.run('.snapshot x'), { message: /number of log entries/ });
});

test('.boot and .restore send a file, .sysdump saves diagnostics of all nodes', async (t) => {
  const folder = mkdtempSync(path.join(os.tmpdir(), 'quorlite-commands-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'a.db');
  writeFileSync(file, 'SQLite format 3');
  await using fake = await FakeShell.start(node);
  assert.equal(await fake.run(`.boot ${file}`), 'Node booted successfully.\n');
  assert.equal(await fake.run(`.restore ${file}`), 'Database restored successfully.\n');
  const sent = fake.server.seen.map(({ target, body }) => `${target.split('?')[0]} ${body}`);
  assert.deepEqual(sent, ['/boot SQLite format 3', '/db/load SQLite format 3']);
  await fake.run(`.sysdump ${file}`);
  const dump = readFileSync(file, 'utf8');
  assert.match(dump, /\nURL: http:\S+\/debug\/vars\nStatus: 200\n\n\{"cmdline"/);
  assert.match(dump, /\nURL: http:\S+\/readyz\n/);
});

test("the rqlite-compatible commands print nodes in rqlite's format", async () => {
  await using fake = await FakeShell.start(node, RQLITE_COMMANDS);
  assert.match(await fake.run('.nodes'), /^n1:\n {2}id: n1\n {2}addr: a:2\n/);
  assert.equal(await fake.run('.leader'), await fake.run('.nodes'));
  assert.equal(await fake.run('.mode'), 'column\n');
  await fake.run('.mode line');
  await fake.run('.mode column');
  assert.equal(fake.shell.session.format.mode, 'table');
});
