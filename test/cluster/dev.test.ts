// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { chainOf, isReady } from '../../src/cli/ask.ts';
import { until } from './nodes.ts';
import { poll } from './poll.ts';
import { isAlive, Program, runProgram } from './program.ts';

const NODES = 3;

async function temporary(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-dev-'));
  t.after(async () => rm(directory, { recursive: true, force: true }));
  return directory;
}

async function startDev(
  directory: string,
  more: readonly string[] = [],
): Promise<{ readonly dev: Program; readonly base: number }> {
  const [base = 0] = await findFreePorts(2 * NODES);
  const dev = new Program(['dev', '--data', directory, '--http-base', String(base), ...more]);
  return { dev, base };
}

/** Waits until every node is ready, and reads their process ids from /status. */
async function nodePids(base: number): Promise<readonly number[]> {
  const statuses = Array.from({ length: NODES }, async (_, node) => {
    const url = `http://127.0.0.1:${base + 2 * node}`;
    await poll('a ready node', async () => (await isReady({ url, timeoutMs: 5000 })) || null);
    const response = await fetch(`${url}/status`);
    const status = (await response.json()) as { readonly os: { readonly pid: number } };
    return status.os.pid;
  });
  return Promise.all(statuses);
}

async function allGone(pids: readonly number[]): Promise<void> {
  await until('the node processes to exit', () => (pids.some(isAlive) ? null : true));
}

test('dev runs a cluster that survives a kill, and stops it cleanly', async (t) => {
  const directory = await temporary(t);
  const { dev, base } = await startDev(directory);
  await using program = dev;
  await program.prints(/The cluster is ready; n[123] leads/);
  const pids = await nodePids(base);
  const killed = pids[0] ?? 0;
  process.kill(killed, 'SIGKILL');
  await program.prints(/n1 \| was killed by SIGKILL; the other nodes keep running/);
  const survivor = `http://127.0.0.1:${base + 2}`;
  const { code, stderr } = await runProgram(['shell', survivor, '--command', 'CREATE TABLE t (x)']);
  assert.equal(stderr, '');
  assert.equal(code, 0);
  program.signal('SIGTERM');
  const ended = await program.ended();
  assert.equal(ended.stderr, '');
  assert.equal(ended.code, 0);
  assert.deepEqual(pids.filter(isAlive), []);
});

test('killing quorlite dev also stops its nodes', async (t) => {
  const { dev, base } = await startDev(await temporary(t));
  await using program = dev;
  await program.prints(/The cluster is ready/);
  const pids = await nodePids(base);
  program.signal('SIGKILL');
  await allGone(pids);
});

test('dev starts nothing when a port is in use', async (t) => {
  const [base = 0] = await findFreePorts(2 * NODES);
  const server = createServer();
  const listening = Promise.withResolvers<void>();
  server.listen({ host: '127.0.0.1', port: base + 3 }, listening.resolve);
  await listening.promise;
  t.after(() => server.close());
  const data = join(await temporary(t), 'data');
  const { code, stderr } = await runProgram(['dev', '--data', data, '--http-base', String(base)]);
  assert.equal(code, 1);
  assert.match(
    stderr,
    new RegExp(`^quorlite: Cannot start the cluster: port ${base + 3} .*in use`),
  );
});

test('serve exits cleanly on SIGTERM, and rejects a directory that is in use', async (t) => {
  const directory = await temporary(t);
  const addresses = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  await using first = new Program(['serve', '--data', directory, ...addresses]);
  const [, url = ''] = await first.prints(/^quorlite \S+ serves (http:\S+) \(peers on \S+, data/m);
  const second = await runProgram(['serve', '--data', directory, ...addresses]);
  assert.equal(second.code, 1);
  assert.match(second.stderr, /^quorlite: Cannot .*\n$/);
  const taken = ['--http', url.replace('http://', ''), '--peer', '127.0.0.1:0'];
  const third = await runProgram(['serve', '--data', join(directory, 'other'), ...taken]);
  assert.equal(third.code, 1);
  assert.match(third.stderr, /^quorlite: Cannot listen for clients on 127\.0\.0\.1:\d+: .*\n$/);
  first.signal('SIGTERM');
  assert.equal((await first.ended()).code, 0);
});

test('serve exits on SIGTERM even while an endless read is running', async (t) => {
  const directory = await temporary(t);
  const addresses = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  await using node = new Program(['serve', '--data', directory, ...addresses]);
  const [, url = ''] = await node.prints(/^quorlite \S+ serves (http:\S+) \(peers on \S+, data/m);
  const endless =
    'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n';
  const ask = async (timeout: string): Promise<string> => {
    const query = new URLSearchParams({ level: 'none', timeout, q: endless });
    return (await fetch(`${url}/db/query?${query.toString()}`)).text();
  };
  const underWay = ask('1h').catch(String);
  // Wait for a second query to time out. That gives the endless query above time to start.
  assert.match(await ask('200ms'), /time/);
  node.signal('SIGTERM');
  assert.equal((await node.ended()).code, 0);
  await underWay;
});

test('demo reports no lost writes', async () => {
  const { code, stdout } = await runProgram(['demo', '--seconds', '5', '--seed', '1']);
  assert.match(stdout, /^lost +0$/m);
  assert.match(stdout, /No acknowledged write was lost/);
  assert.equal(code, 0);
});

test('demo --protocol chain kills members, and prints the outages by position', async () => {
  const { code, stdout } = await runProgram(['demo', '--protocol', 'chain', '--seconds', '3']);
  assert.match(stdout, /^(head|middle|tail) killed +\d time\(s\); write outage: median \d+ ms/m);
  assert.match(stdout, /^reads +[1-9]\d* linearizable, 0 wrong$/m);
  assert.equal(stdout.match(/^content of n/gm)?.length, NODES);
  assert.equal(code, 0, stdout);
});

test('dev --protocol chain puts main on a chain of all nodes', async (t) => {
  const { dev, base } = await startDev(await temporary(t), ['--protocol', 'chain']);
  await using program = dev;
  await program.prints(/The cluster is ready; the chain is n\d -> n\d/);
  // A node that stalls is left out of the chain at first.
  await poll('a chain of all nodes', async () => {
    const chain = await chainOf({ url: `http://127.0.0.1:${base}`, timeoutMs: 5000 });
    return chain?.order.length === NODES || null;
  });
});
