// Tier: service

// What rqlite's talk and dqlite's README show, with real processes.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { Program, runProgram } from '../cluster/program.ts';

const TIMEOUT_MS = 120_000;

test("rqlite's talk: three nodes tolerate one loss, not two, and a replica reads", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-talk-'));
  await using stack = new AsyncDisposableStack();
  const addresses = (await findFreePorts(8)).map((port) => `127.0.0.1:${port}`);
  const nodes = [0, 1, 2, 3].map((at) => {
    const role = at < 3 ? '-bootstrap-expect=3' : '-raft-non-voter';
    const own = [
      `-node-id=${at}`,
      `-http-addr=${addresses[at]}`,
      `-raft-addr=${addresses[at + 4]}`,
    ];
    const flags = [...own, `-join=${addresses.slice(4, 7).join()}`, role];
    return stack.use(new Program(['rqlited', ...flags, join(folder.path, String(at))]));
  });
  const ask = async (at: number, path: string, sql?: string): Promise<string> => {
    const post = sql === undefined ? {} : { method: 'POST', body: JSON.stringify([sql]) };
    const headers = { 'Content-Type': 'application/json' };
    const response = await fetch(`http://${addresses[at]}${path}`, { headers, ...post });
    return `${response.status} ${await response.text()}`;
  };
  const answers = (pattern: RegExp, ...question: Parameters<typeof ask>) =>
    until(
      `${question.join()} to answer ${pattern}`,
      async () => pattern.exec(await ask(...question).catch(() => '')),
      TIMEOUT_MS,
    );
  const write = (at: number, sql: string) => answers(/^200 (?!.*"error")/, at, '/db/execute', sql);
  const reads = (at: number, values: string) =>
    answers(new RegExp(`"${values}"`), at, '/db/query?level=none', 'SELECT group_concat(v) FROM t');

  await write(0, 'CREATE TABLE IF NOT EXISTS t (v PRIMARY KEY)');
  await write(1, "REPLACE INTO t VALUES ('a')");
  for (const at of nodes.keys()) await reads(at, 'a');
  const leader = Number((await answers(/"node_id":"(\d)"/, 3, '/status?key=store.leader'))[1]);
  const [second = 0, last = 0] = [0, 1, 2].filter((at) => at !== leader);
  await nodes[leader]?.[Symbol.asyncDispose]();
  await write(last, "REPLACE INTO t VALUES ('b')");
  await reads(3, 'a,b');
  await nodes[second]?.[Symbol.asyncDispose]();
  const refused = await ask(last, '/db/execute?timeout=2s', "REPLACE INTO t VALUES ('c')");
  assert.match(refused, /^50[34] |"error"/);
  assert.match(await ask(3, '/db/query?level=none', 'SELECT group_concat(v) FROM t'), /"a,b"/);
});

test("dqlite's demo: three nodes insert, die at random, and keep their directories", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-demo-'));
  const { code, stdout } = await runProgram(['demo', '--seconds', '20', '--data', folder.path]);
  assert.equal(code, 0, stdout);
  assert.match(stdout, /^kills +[1-9]/m);
  assert.match(stdout, /^lost +0$/m);
  const files = readdirSync(folder.path, { recursive: true, encoding: 'utf8' });
  assert.equal(files.filter((name) => /^n\d\/journal$/.test(name)).length, 3, files.join());
});
