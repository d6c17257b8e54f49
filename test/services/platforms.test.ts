// Tier: service
// Alone: the emulated node misses its timeouts on a busy machine.

// Installs the tarball, and runs a cluster and a volume across x64 and an emulated arm64.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';
import { isolatedTest } from '../fault/isolated.ts';
import { run } from '../package/commands.ts';
import { Installed } from '../package/installed.ts';
import { LARGE_WRITE, READ } from '../platforms/cluster-story.ts';
import { DOWNLOADS } from '../platforms/platform.ts';
import { MOUNTS, sh } from '../volume/volume-test.ts';

const ARM64 = join(DOWNLOADS, 'arm64/node');
const NODES = [1, 2, 3];

/** An emulated node on a busy machine needs minutes to start. */
const WAIT_MS = 600_000;

/** Each start adds a row and a line. */
const START = `cd data
  sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS start (bytes);
    INSERT INTO start VALUES (randomblob(50000))'
  sqlite3 app.db 'SELECT count(*) FROM start' >> starts`;

// Each isolated test runs this file again, and finds the installation in the environment.
if (process.env.INSTALLED_APPLICATION === undefined) {
  assert(existsSync(ARM64), 'This test needs test/services/platforms-install');
  const installed = await Installed.from('tarball');
  after(() => installed[Symbol.asyncDispose]());
  process.env.INSTALLED_APPLICATION = installed.application;
}
const application = process.env.INSTALLED_APPLICATION;
const launcher = join(application, 'node_modules/.bin/quorlite');

// Only one node is emulated, because three miss their timeouts on a small machine.
platformTest('nodes on x64 have the rows of a killed leader on arm64', async (root) => {
  const processes = NODES.map((n) =>
    start(n === 1 ? ARM64 : process.execPath, join(root, `n${n}`), ['serve', ...membership(n)]),
  );
  assert.match(await answerOf(`${hostOf(1)}:4001/status?key=runtime.GOARCH`), /arm64/);
  await writeAndKill(processes, 1);
});

platformTest('a volume goes from x64 to arm64 and back', async (root) => {
  const options = wordsOf('run --data node --volume data --cut-off 5m -- sh -ec');
  const words = [launcher, ...options, `${START}; echo starts: $(cat starts)`];
  assert.match(await run(root, process.execPath, words), /starts: 1\n/);
  assert.match(await run(root, ARM64, words), /starts: 1 2\n/);
  assert.match(await run(root, process.execPath, words), /starts: 1 2 3\n/);
});

/** Declares a test with its own network, mounts, processes and folder. */
function platformTest(name: string, body: (root: string) => Promise<void>): void {
  const scenario = async (): Promise<void> => {
    try {
      await sh(application, 'ip link set lo up');
      await body(mkdtempSync(join(application, 'test-')));
    } finally {
      // The end of this process ends all others in its namespace.
      setImmediate(() => process.exit());
    }
  };
  const needs = `${MOUNTS}; ip link set lo up`;
  isolatedTest({ file: import.meta.filename, name, own: 'processes', needs, scenario });
}

/** Lets a node lead and write, kills it, and checks the rows on the others, which it returns. */
async function writeAndKill(processes: readonly ChildProcess[], leader: number): Promise<number[]> {
  const others = NODES.filter((n) => n !== leader);
  const state = `${hostOf(leader)}:4001/status?key=store.raft.state`;
  const read = async (n: number): Promise<unknown> =>
    JSON.parse(await post(n, '/db/query?level=linearizable&timeout=4m', [READ])).results[0].values;
  for (const n of NODES) await answerOf(`${hostOf(n)}:4001/readyz?sync`);
  if (!/Leader/.test(await answerOf(state)))
    await post(leader, '/leader?wait', { id: `n${leader}` });
  await post(leader, '/db/execute?timeout=4m', [LARGE_WRITE]);
  assert.deepEqual(await read(leader), [[20_000, 200_010_000, 1, 5]]);
  assert.match(await answerOf(state), /Leader/);

  processes[NODES.indexOf(leader)].kill('SIGKILL');
  for (const n of others) assert.deepEqual(await read(n), [[20_000, 200_010_000, 1, 5]]);
  await post(others[0], '/db/execute', ['INSERT INTO t (i) VALUES (1)']);
  assert.deepEqual(await read(others[1]), [[20_001, 200_010_001, 1, 5]]);
  return others;
}

function start(node: string, cwd: string, words: readonly string[]): ChildProcess {
  mkdirSync(cwd);
  const child = spawn(node, [launcher, ...words], { cwd, stdio: 'inherit' });
  return child.once('exit', (code) => assert(child.killed, `${cwd}: exit code ${code}`));
}

function membership(n: number): string[] {
  const peers = NODES.map((other) => `${hostOf(other)}:4002`).join(',');
  return wordsOf(`--id n${n} --data ../data${n} --http ${hostOf(n)}:4001 --peer ${hostOf(n)}:4002
    --join ${peers} --bootstrap-expect 3 --election-timeout 15s --write-timeout 4m
    --log-level warn`);
}

function hostOf(n: number): string {
  return `127.0.0.${n}`;
}

function wordsOf(text: string): string[] {
  return text.split(/\s+/);
}

/** Repeats a GET until it succeeds. */
function answerOf(address: string): Promise<string> {
  const ask = async (): Promise<string | null> => {
    await delay(1000);
    const response = await fetch(`http://${address}`).catch(() => null);
    return response?.ok ? response.text() : null;
  };
  return until(address, ask, WAIT_MS);
}

async function post(n: number, path: string, body: unknown): Promise<string> {
  const response = await fetch(`http://${hostOf(n)}:4001${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert(response.ok && !text.includes('"error"'), `${path}: ${response.status} ${text}`);
  return text;
}
