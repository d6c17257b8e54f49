// The CPU time of `quorlite status` and of a node's restart, beside that of bare Node. It needs
// Linux and bash. Each version asks its own node, and the versions take turns.
//
//   node bench/start.ts [--against COMMIT]

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';

import { bundle } from '../scripts/bundle.ts';
import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { findFreePorts } from '../src/base/net/free-ports.ts';
import { must } from '../src/base/pure/assert.ts';
import { formatNumber, formatTable } from '../src/cli/bench/table.ts';
import { readCpuMicroseconds } from './cpu.ts';
import { median } from './statistics.ts';
import { inTurn } from './volume/rounds.ts';

const ROUNDS = 7;
const COMMANDS_PER_ROUND = 2;
const POLL_MS = 50;
const START_TIMEOUT_MS = 60_000;

/** No compile cache, and none of the user's options. */
const ENVIRONMENT = { PATH: process.env['PATH'], QUORLITE_MACHINE: 'none' };

interface Version {
  readonly name: string;
  readonly program: string;
  readonly data: string;
  readonly http: string;
  readonly peer: string;
  readonly cpuMs: { readonly status: number[]; readonly restart: number[] };
}

const { against } = parseArgs({ options: { against: { type: 'string' } } }).values;
using work = mkdtempDisposableSync(join(tmpdir(), 'quorlite-start-'));
await bundle();
const versions = [await prepare('this tree', ROOT)];
if (against !== undefined) versions.push(await prepare(against, await checkout(against)));
const bareMs: number[] = [];
for (let round = 0; round < ROUNDS; round++) await measureRound(inTurn(versions, round));
const head = ['CPU ms, median', 'bare Node', ...versions.map(({ name }) => name)];
if (against !== undefined) head.push(`work per CPU second, times ${against}`);
const rows = [rowOf('quorlite status', 'status'), rowOf('restart until ready', 'restart')];
console.log(formatTable(head, rows));

/** Starts the version's node once, which creates its data. */
async function prepare(name: string, root: string): Promise<Version> {
  const [httpPort, peerPort] = await findFreePorts(2);
  const http = `127.0.0.1:${httpPort}`;
  const peer = `127.0.0.1:${peerPort}`;
  const program = join(root, 'dist/cli/main.js');
  const data = join(work.path, encodeURIComponent(name));
  const version = { name, program, data, http, peer, cpuMs: { status: [], restart: [] } };
  await using nodes = new AsyncDisposableStack();
  await startNode(version, nodes);
  return version;
}

async function measureRound(order: readonly Version[]): Promise<void> {
  await using nodes = new AsyncDisposableStack();
  for (const version of order) version.cpuMs.restart.push(await startNode(version, nodes));
  for (let count = 0; count < COMMANDS_PER_ROUND; count++) {
    bareMs.push(await timeNode(['--eval', ''], /^$/));
    for (const { program, http, cpuMs } of order)
      cpuMs.status.push(await timeNode([program, 'status', http], /^The cluster is available/));
  }
}

/** Returns the node's CPU milliseconds until it is ready. Disposing of `nodes` stops it. */
async function startNode(version: Version, nodes: AsyncDisposableStack): Promise<number> {
  const { program, data, http, peer } = version;
  const args = [program, 'serve', '--data', data, '--http', http, '--peer', peer];
  const node = spawn(process.execPath, [...args, '--log-level', 'error'], {
    env: ENVIRONMENT,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const exited = once(node, 'exit');
  nodes.defer(async () => {
    node.kill();
    await exited;
  });
  const signal = AbortSignal.timeout(START_TIMEOUT_MS);
  while (!(await fetch(`http://${http}/readyz`, { signal }).catch(() => null))?.ok) {
    assert(node.exitCode === null, `The node of ${version.name} has stopped`);
    await pause(POLL_MS, undefined, { signal });
  }
  return must(readCpuMicroseconds(Number(node.pid)), () => 'This needs /proc') / 1000;
}

/** Runs Node to its end, checks its output, and returns the CPU milliseconds of all its threads. */
async function timeNode(args: readonly string[], expected: RegExp): Promise<number> {
  const line = [
    '--norc',
    '-c',
    'TIMEFORMAT="%3U %3S"; time "$0" "$@" 2>&1',
    process.execPath,
    ...args,
  ];
  const { stdout, stderr } = await promisify(execFile)('bash', line, { env: ENVIRONMENT });
  assert.match(stdout, expected);
  return stderr.split(' ').reduce((sum, seconds) => sum + 1000 * Number(seconds), 0);
}

function rowOf(title: string, kind: keyof Version['cpuMs']): string[] {
  const medians = versions.map(({ cpuMs }) => median(cpuMs[kind]));
  const [own, earlier] = medians;
  const gain = own && earlier ? [formatNumber(earlier / own, 2)] : [];
  return [title, ...[median(bareMs), ...medians].map((ms) => formatNumber(ms, 0)), ...gain];
}
