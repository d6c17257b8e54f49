// Background work with many databases, on the built package.
//
//   node bench/background.ts restart [DATABASES]   sinks after a restart with a slow disk (2000)
//   node bench/background.ts outage [DATABASES]    the archive while their team is down (100)

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

import { ROOT } from '../scripts/root.ts';
import { findFreePorts } from '../src/base/net/free-ports.ts';
import { groupsIn } from '../src/cluster/archive/holders.ts';
import { openStore } from '../src/cluster/archive/open-store.ts';
import { openArchive } from '../src/cluster/archive/restore.ts';
import { connect } from '../src/sdk/remote/connect.ts';
import { Program } from '../test/cluster/program.ts';
import { inTurns, secondsSince } from './tenant-cluster.ts';

const WAIT_MS = 900_000;
const WRITE = ['CREATE TABLE IF NOT EXISTS t (x)', "INSERT INTO t VALUES ('owed')"];

const [part, size = part === 'restart' ? '2000' : '100'] = process.argv.slice(2);
const count = Number(size);
assert.ok(
  (part === 'restart' || part === 'outage') && count > 0,
  'Give restart or outage, and a size',
);
const root = mkdtempSync(join(tmpdir(), 'quorlite-background-'));
const ports = await findFreePorts(11);
const programs = new Map<number, Program>();
const ending = new AbortController();
try {
  await (part === 'restart' ? restart() : outage());
} finally {
  ending.abort();
  for (const at of programs.keys()) await kill(at);
  rmSync(root, { recursive: true });
}

/** Each database has a row that its receiver, which starts only after the kill, lacks. */
async function restart(): Promise<void> {
  await start(0, {});
  await using db = connect({ nodes: [urlOf(0)], timeoutMs: 60_000 });
  await inTurns(count, 8, async (at) => {
    const out = { url: `${urlOf(10)}/${at}`, retryMs: 30_000 };
    await db.databases.create(`d${at}`, { sinks: { out } });
    await db.database(`d${at}`).batch(WRITE);
  });
  await kill(0);
  const received = new Set<string | undefined>();
  const receiver = createServer((request, response) => {
    void text(request)
      .then((body) => body.includes('owed') && received.add(request.url))
      .finally(() => response.end());
  });
  await once(
    receiver.listen({ port: ports[10], host: '127.0.0.1', signal: ending.signal }),
    'listening',
  );
  const startedMs = performance.now();
  await start(0, { 'sync-delay': '30ms' });
  const peak = { awake: 0, files: 0 };
  const countAwake = async (): Promise<number> => {
    const awake = Number(
      /^quorlite_databases{.*"awake".*} (\d+)/m.exec(await get(0, '/metrics'))?.[1],
    );
    peak.awake = Math.max(peak.awake, awake);
    peak.files = Math.max(peak.files, readdirSync(`/proc/${programs.get(0)?.pid}/fd`).length);
    return awake;
  };
  await until(1000, async () => (await countAwake()) > 0 && received.size === count);
  console.log(`${count} sinks have delivered ${secondsSince(startedMs)} after the restart`);
  await until(1000, async () => (await countAwake()) === 1);
  console.log(`All databases sleep after ${secondsSince(startedMs)}`);
  console.log(`At most ${peak.awake} were awake, with ${peak.files} open files`);
}

/** Two of five nodes are killed, one of them the writer. The database `z` is on the other three. */
async function outage(): Promise<void> {
  const archive = `file://${root}/archive`;
  mkdirSync(`${root}/archive`);
  const peers = ports.slice(5, 10).map((port) => `127.0.0.1:${port}`);
  const flags = { archive, join: peers.join(), 'bootstrap-expect': '5' };
  await Promise.all(peers.map((_, at) => start(at, flags)));
  const writes = await Promise.all(peers.map((_, at) => get(at, '/status?key=archive.isWriter')));
  const nodeAt = (offset: number): number => (writes.indexOf('true') + 5 + offset) % 5;
  const idsAt = (...offsets: number[]): string[] => offsets.map((one) => `n${nodeAt(one)}`);
  await using db = connect({ nodes: [urlOf(nodeAt(2))], timeoutMs: 60_000 });
  for (const id of idsAt(3, 4)) await db.cluster.drain(id);
  await inTurns(count, 4, (at) => db.databases.create(`d${at}`, { copies: 3 }));
  for (const id of idsAt(3, 4)) await db.cluster.drain(id, { undo: true });
  await db.databases.create('z', { copies: 3 });
  await db.databases.move('z', idsAt(2, 3, 4));
  await until(200, async () => (await db.cluster.placement()).remaining === 0);
  await inTurns(count, 16, (at) => db.database(`d${at}`).batch(WRITE));
  await Promise.all([kill(nodeAt(0)), kill(nodeAt(1))]);
  const store = openStore(archive, ending.signal);
  const lagsMs: number[] = [];
  for (const end = performance.now() + 25_000; performance.now() < end;) {
    const [, written] = await db.database('z').batch(WRITE);
    assert.ok(written !== undefined);
    const writtenMs = performance.now();
    await until(200, async () => {
      const { manifest } = await openArchive({ store, keys: [] });
      const span = groupsIn(manifest)
        .find(({ name }) => name === 'z')
        ?.spans.at(-1);
      return (span?.end.index ?? 0) >= written.index;
    });
    lagsMs.push(performance.now() - writtenMs);
  }
  const slowest = (Math.max(...lagsMs) / 1000).toFixed(1);
  console.log(`With ${count} databases down, the slowest of ${lagsMs.length} writes to another`);
  console.log(`team reached the archive after ${slowest} s`);
}

async function start(at: number, more: Readonly<Record<string, string>>): Promise<void> {
  const addresses = { http: `127.0.0.1:${ports[at]}`, peer: `127.0.0.1:${ports[5 + at]}` };
  const flags = {
    id: `n${at}`,
    data: `${root}/n${at}`,
    'log-level': 'error',
    ...addresses,
    ...more,
  };
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  programs.set(
    at,
    new Program(['serve', ...words], '', { script: join(ROOT, 'dist/cli/main.js') }),
  );
  await until(200, async () => (await fetch(`${urlOf(at)}/readyz`).catch(() => null))?.ok === true);
}

async function kill(at: number): Promise<void> {
  await programs.get(at)?.[Symbol.asyncDispose]();
  programs.delete(at);
}

function urlOf(at: number): string {
  return `http://127.0.0.1:${ports[at]}`;
}

async function get(at: number, path: string): Promise<string> {
  return (await (await fetch(urlOf(at) + path)).text()).trim();
}

async function until(everyMs: number, holds: () => Promise<boolean>): Promise<void> {
  for (const end = performance.now() + WAIT_MS; !(await holds()); await delay(everyMs))
    assert.ok(performance.now() < end, `The nodes did not get there: ${String(holds)}`);
}
