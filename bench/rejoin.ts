// npm run build && unshare -rn sh -c 'ip link set lo up; node bench/rejoin.ts [random|text]':
// a node misses 64 MiB of rows in a database of 300 MiB, and returns. The figures are all bytes on
// the loopback interface, in both directions, so the benchmark needs a network of its own.

import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { TenantCluster } from './tenant-cluster.ts';

const MIB = 1_048_576;
const DATABASE_MIB = 300;
const MISSED_MIB = 64;

/** Each makes a value of 1,000 bytes. Hexadecimal text can be compressed to about half. */
const VALUES: Readonly<Record<string, string>> = {
  random: 'randomblob(1000)',
  text: 'hex(randomblob(500))',
};

/** The nodes are at rest when they send less than `REST_MIB` in this time. */
const REST_MS = 4000;
const REST_MIB = 0.25;

const [kind = 'random'] = process.argv.slice(2);
const value = VALUES[kind];
if (value === undefined) throw new Error('Usage: node bench/rejoin.ts [random|text]');

await using cluster = await TenantCluster.start({});
const leader = await cluster.leaderOf('main');
const absent = (leader + 1) % 3;
const db = cluster.client(leader);
await db.execute('CREATE TABLE t (v)');
await insert(DATABASE_MIB - MISSED_MIB);
await rejoin('a returning node, with the history that it missed');

const at = new Date();
await delay(10);
await db.execute('DELETE FROM t WHERE rowid = 1');
await report('a restore of one row, to both other nodes', () =>
  db.databases.restore('main', { at }),
);

await db.databases.configure('main', { historyMs: 0 });
await rejoin('a returning node, without history');
const verified = await (
  await fetch(`${cluster.urls[leader]}/verify?full`, { method: 'POST' })
).text();
const hashes = verified.match(/"hash":"\w+"/g) ?? [];
if (hashes.length !== 3 || new Set(hashes).size > 1) throw new Error(verified);

/** Adds rows that fill this many MiB of pages. */
async function insert(mebibytes: number): Promise<void> {
  for (let done = 0; done < mebibytes; done += 4)
    await db.execute(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 4096)
      INSERT INTO t SELECT ${value} FROM n`);
}

async function rejoin(name: string): Promise<void> {
  await untilAtRest();
  await cluster.kill(absent);
  await insert(MISSED_MIB);
  await report(name, () => cluster.restart(absent));
}

async function report(name: string, work: () => Promise<unknown>): Promise<void> {
  const before = sentMib();
  await work();
  await untilAtRest();
  console.log(`${name}: ${(sentMib() - before).toFixed(0)} MiB`);
}

async function untilAtRest(): Promise<void> {
  for (;;) {
    const isCurrent = await cluster.isCurrent(absent);
    const before = sentMib();
    await delay(REST_MS);
    if (isCurrent && sentMib() - before < REST_MIB) return;
  }
}

function sentMib(): number {
  return Number(/lo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))?.[1]) / MIB;
}
