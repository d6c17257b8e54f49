// node bench/history.ts inserts|listing|restore|requests: the cost of history and of an archive.
// `requests` needs SeaweedFS's `weed`, and compares with `litestream` if that is on the PATH.

import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { chooseByName } from '../src/cluster/archive/choose.ts';
import { openStore } from '../src/cluster/archive/open-store.ts';
import { openArchive } from '../src/cluster/archive/restore.ts';
import { LATEST } from '../src/database/history/moment.ts';
import { open, type Quorlite } from '../src/index.ts';
import { CREDENTIALS, Seaweed } from '../test/services/seaweed.ts';
import { RATIO_ROUNDS, ratioText } from './statistics.ts';

const SCHEMA = 'CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER, v); CREATE INDEX t_k ON t (k)';
const INSERT = 'INSERT INTO t (k, v) VALUES (random(), hex(randomblob(32)))';
const INSERTS = 45_000;
const PHASE_MS = 60_000;

const folder = mkdtempSync(join(tmpdir(), 'quorlite-history-'));
try {
  const part = { inserts, listing, one, restore, requests }[process.argv[2] ?? ''];
  if (part === undefined)
    console.error('Usage: node bench/history.ts inserts|listing|restore|requests');
  await part?.();
} finally {
  rmSync(folder, { recursive: true });
}

/** Runs `count` writes from `writers` callers. */
async function write(count: number, writers: number, run: () => Promise<unknown>): Promise<void> {
  let left = count;
  const caller = async (): Promise<void> => {
    while (left-- > 0) await run();
  };
  await Promise.all(Array.from({ length: writers }, caller));
}

/** Three single nodes run at the same time, so that the machine disturbs them equally. */
async function inserts(): Promise<void> {
  const names = Object.keys(variants());
  const run = async (name: string): Promise<number> =>
    Number(
      (await promisify(execFile)(process.execPath, [import.meta.filename, 'one', name])).stdout,
    );
  const rounds: number[][] = [];
  while (rounds.length < RATIO_ROUNDS) rounds.push(await Promise.all(names.map(run)));
  for (const [at, name] of names.entries()) {
    const share = ratioText(rounds.map((costs) => (costs[0] ?? NaN) / (costs[at] ?? NaN)));
    const each = rounds.map((costs) => costs[at]?.toFixed(1)).join(', ');
    console.log(`${name}: ${each} us of CPU per insert; ${share} of the rate`);
  }
}

function variants(): Record<string, object> {
  const archived = { archive: `file://${folder}`, archiveKey: 'k'.repeat(32) };
  return { neither: { historyBytesMax: 0 }, history: {}, 'history and archive': archived };
}

/** Prints the microseconds of CPU per insert, with the last checkpoint and the last upload. */
async function one(): Promise<void> {
  const db = await open({ directory: join(folder, 'node'), ...variants()[process.argv[3] ?? ''] });
  await db.execute(SCHEMA);
  await write(INSERTS / 3, 64, () => db.execute(INSERT));
  const before = process.cpuUsage();
  await write(INSERTS, 64, () => db.execute(INSERT));
  await db.close();
  const { user, system } = process.cpuUsage(before);
  console.log((user + system) / INSERTS);
}

/** Lists the 10,000 commits of a history of 2 GB, and prints the longest turn of the event loop. */
async function listing(): Promise<void> {
  const directory = join(folder, 'node');
  {
    await using db = await open({ directory });
    await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
    for (let commit = 0; commit < 10_000; commit++)
      await db.execute('REPLACE INTO t VALUES (?, randomblob(102000))', [commit % 400]);
  }
  const files = readdirSync(join(directory, 'history'));
  const sizes = files.map((name) => statSync(join(directory, 'history', name)).size);
  console.log(`${(sizes.reduce((a, b) => a + b) / 1e9).toFixed(2)} GB of history`);
  await using db = await open({ directory });
  for (const options of [{ limit: 100 }, { limit: 10_000 }, { schema: true }]) {
    const [delays, start] = [monitorEventLoopDelay({ resolution: 1 }), performance.now()];
    const longestCpuMs = watchTurns();
    delays.enable();
    const { length } = await db.databases.history('main', options);
    await delay(2);
    delays.disable();
    const seconds = ((performance.now() - start) / 1000).toFixed(1);
    const turn = `${(delays.max / 1e6).toFixed(0)} ms, or ${longestCpuMs().toFixed(0)} ms of CPU`;
    console.log(
      `${JSON.stringify(options)}: ${length} commits in ${seconds} s; longest turn ${turn}`,
    );
  }
}

/** Returns a function that ends the watch, and gives the most CPU time between two timers. */
function watchTurns(): () => number {
  let [last, longestMs] = [process.threadCpuUsage(), 0];
  const timer = setInterval(() => {
    const { user, system } = process.threadCpuUsage(last);
    last = process.threadCpuUsage();
    longestMs = Math.max(longestMs, (user + system) / 1000);
  }, 1);
  return () => {
    clearInterval(timer);
    return longestMs;
  };
}

/** A database of 1 GB gets a million updates of random rows, and is restored from a directory. */
async function restore(): Promise<void> {
  const [directory, archive] = [join(folder, 'node'), `file://${folder}/archive`];
  const key = 'k'.repeat(32);
  mkdirSync(join(folder, 'archive'));
  {
    await using db = await open({ directory, historyBytesMax: 0 });
    await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER, v)');
    const rows = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 10000)
      INSERT INTO t (k, v) SELECT 0, hex(randomblob(490)) FROM n`;
    await write(100, 1, () => db.execute(rows));
  }
  {
    await using db = await open({ directory, archive, archiveKey: key });
    const { index: first } = await db.execute('UPDATE t SET k = 0 WHERE id = 1');
    await archived(archive, [key], 0);
    const update = 'UPDATE t SET k = k + 1, v = hex(randomblob(32)) || substr(v, 65) WHERE id = ?';
    await write(1_000_000, 32, () =>
      db.execute(update, [1 + Math.floor(Math.random() * 1_000_000)]),
    );
    await archived(archive, [key], db.index);
    console.log(`1,000,000 writes in ${db.index - first} entries`);
  }
  const file = join(folder, 'restored.db');
  const program = [process.execPath, join(import.meta.dirname, '../src/cli/main.ts')];
  const format = ['-f', 'restore: %e s, %U s user, %S s system, %M KiB resident at most'];
  spawnSync(
    '/usr/bin/time',
    [...format, ...program, 'restore', file, '--from', archive, '--archive-key', key],
    { stdio: 'inherit' },
  );
  using restored = new DatabaseSync(file);
  console.log(`${statSync(file).size} bytes`, {
    ...restored.prepare('SELECT sum(k) AS writes FROM t').get(),
  });
}

async function archived(url: string, keys: string[], index: number): Promise<void> {
  const access = { store: openStore(url, new AbortController().signal), keys };
  const end = async (): Promise<number> =>
    chooseByName(await openArchive(access), 'main', LATEST).span.end.index;
  while ((await end().catch(() => -1)) < index) await delay(1000);
}

/** Counts what each system sends to a bucket, while idle and at 100 inserts a second. */
async function requests(): Promise<void> {
  Object.assign(process.env, CREDENTIALS);
  await using seaweed = await Seaweed.start();
  const counts = new Map<string, number>();
  const add = (what: string, count: number): void =>
    void counts.set(what, (counts.get(what) ?? 0) + count);
  await using proxy = createServer((asked, answer) => {
    const { url = '', method, headers } = asked;
    const system = url.includes('litestream') ? 'Litestream' : 'quorlite';
    add(`${system} ${/list-type|prefix=/.test(url) ? 'LIST' : method}`, 1);
    asked.on('data', ({ length }: Buffer) => add(`${system} MB sent`, length / 1e6));
    const passed = request(seaweed.endpoint + url, { method, headers }, (response) =>
      response.pipe(answer.writeHead(response.statusCode ?? 502, response.headers)),
    );
    asked.pipe(passed.on('error', () => answer.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await using db: Quorlite = await open({
    directory: join(folder, 'node'),
    archive: `s3://plain/own?endpoint=${endpoint}`,
  });
  using plain = new DatabaseSync(join(folder, 'plain.db'), { timeout: 30_000 });
  plain.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; ${SCHEMA}`);
  await db.execute(SCHEMA);
  await archived(`s3://plain/own?endpoint=${seaweed.endpoint}`, [], db.index);
  const replica = {
    type: 's3',
    bucket: 'plain',
    path: 'litestream',
    endpoint,
    region: 'us-east-1',
    'force-path-style': true,
  };
  writeFileSync(
    join(folder, 'litestream.yml'),
    JSON.stringify({ dbs: [{ path: join(folder, 'plain.db'), replica }] }),
  );
  const other = spawn('litestream', ['replicate', '-config', join(folder, 'litestream.yml')], {
    env: { PATH: process.env['PATH'], ...CREDENTIALS },
    stdio: 'ignore',
  });
  other.on('error', () => console.log('Litestream is not installed'));
  for (const rate of [0, 100]) {
    await delay(10_000);
    counts.clear();
    const start = performance.now();
    for (let second = 0; second < PHASE_MS / 1000; second++)
      for (let at = 1; at <= Math.max(1, rate); at++) {
        await delay(
          Math.max(0, start + 1000 * (second + at / Math.max(1, rate)) - performance.now()),
        );
        if (rate > 0) void [plain.exec(INSERT), db.execute(INSERT)];
      }
    const hourly = [...counts]
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([what, count]) => `${what} ${Math.round((count * 3_600_000) / PHASE_MS)}`);
    console.log(`${rate} inserts a second, per hour: ${hourly.join(', ') || 'nothing'}`);
  }
  other.kill('SIGKILL');
  proxy.closeAllConnections();
}
