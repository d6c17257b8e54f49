// node bench/drivers.ts speed|takeover|blocked: measures an application under `quorlite run` on
// three nodes. `speed` compares with better-sqlite3, which needs
// `npm ci --ignore-scripts --prefix test/services/drivers`.

import { symlinkSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { until } from '../test/cluster/nodes.ts';
import { Machines } from '../test/cluster/run/machines.ts';
import { median } from './statistics.ts';

const ROUNDS = 7;
const TAKEOVERS = 15;
const BLOCKED_MS = 10_000;
const FLAGS = ['--election-timeout', '1s', '--exclude', 'native-*.db'];

/** Microseconds per operation. */
type Times = Readonly<Record<string, number>>;

/** The part of better-sqlite3's interface that is measured. */
interface Connection {
  exec(sql: string): void;
  prepare(sql: string): { get(value: number): unknown; run(value: number): unknown };
  transaction(run: () => void): () => void;
}

/** What the application gives a function that it runs. */
interface Scope {
  readonly Database: new (path: string) => Connection;
  readonly db: Connection;
  readonly state: Record<string, Connection | undefined>;
}

const part = { speed, takeover, blocked }[process.argv[2] ?? ''];
if (part === undefined) console.error('Usage: node bench/drivers.ts speed|takeover|blocked');
else {
  await using machines = await Machines.make(3);
  await part(machines);
}

async function speed(machines: Machines): Promise<void> {
  const modules = fileURLToPath(new URL('../test/services/drivers/node_modules', import.meta.url));
  symlinkSync(modules, `${machines.root}/node_modules`);
  machines.startAll(FLAGS);
  const active = await machines.active();
  const files = ['app.db', 'native-wal.db', 'native-delete.db'];
  const times = new Map(files.map((file): [string, Times[]] => [file, []]));
  for (let round = 0; round < ROUNDS; round++)
    for (const [file, all] of times) all.push(await machines.call(active, measure, file));
  const [own = [], ...others] = times.values();
  for (const name of Object.keys(own[0] ?? {})) {
    const of = (all: readonly Times[]): number => median(all.map((one) => one[name] ?? NaN)) ?? NaN;
    const ratios = others.map((other, at) => {
      const ratio = (of(other) / of(own)).toFixed(2);
      return `${ratio} times the speed of ${files[at + 1]} (${of(other).toFixed(1)} us)`;
    });
    console.log(`${name}: ${of(own).toFixed(1)} us, ${ratios.join(', ')}`);
  }
}

/** Runs inside the application, so it can use nothing else of this file. */
function measure({ Database, state }: Scope, file: string): Times {
  const rows = 100_000;
  const isNew = state[file] === undefined;
  state[file] ??= new Database(file);
  const db = state[file];
  if (isNew)
    db.exec(`PRAGMA journal_mode = ${file.includes('delete') ? 'DELETE' : 'WAL'};
      PRAGMA synchronous = FULL; CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER, v TEXT);
      WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
      INSERT INTO t SELECT i, i, hex(randomblob(32)) FROM n`);
  const select = db.prepare('SELECT * FROM t WHERE id = ?');
  const insert = db.prepare("INSERT INTO t (k, v) VALUES (?, 'a value of ordinary length')");
  const thousand = db.transaction(() => {
    for (let at = 0; at < 1000; at++) insert.run(at);
  });
  const time = (count: number, run: (at: number) => unknown): number => {
    const startedMs = performance.now();
    for (let at = 0; at < count; at++) run(at);
    return ((performance.now() - startedMs) * 1000) / count;
  };
  return {
    'point read': time(100_000, (at) => select.get(((at * 7919) % rows) + 1)),
    'transaction of 1,000 inserts': time(40, thousand),
    'single write': time(400, (at) => insert.run(at)),
  };
}

/** Measures from `kill -9` of the active node to the standby's first line, and its first commit. */
async function takeover(machines: Machines): Promise<void> {
  const code = `console.log('started', Date.now());
    const db = new (require('better-sqlite3'))('app.db');
    db.exec('CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)');
    console.log('committed', Date.now()); require('./app.cjs')`;
  const start = (at: number): unknown => machines.start(at, FLAGS, [process.execPath, '-e', code]);
  for (const at of [0, 1, 2]) start(at);
  const times: Record<string, number[]> = { started: [], committed: [] };
  for (let count = 0; count < TAKEOVERS; count++) {
    const old = await machines.active();
    await delay(3000);
    const killedMs = Date.now();
    await machines.kill(old);
    const { stdout } = machines.programs[await machines.active(old)] ?? { stdout: '' };
    for (const [event, all] of Object.entries(times))
      all.push(Number(new RegExp(`${event} (\\d+)`).exec(stdout)?.[1]) - killedMs);
    start(old);
  }
  for (const [event, all] of Object.entries(times))
    console.log(`${event}: median ${median(all)} ms, at most ${Math.max(...all)} ms`);
}

async function blocked(machines: Machines): Promise<void> {
  machines.startAll(FLAGS);
  const active = await machines.active();
  await machines.call(active, ({ db }: Scope) => db.exec('CREATE TABLE t(a)'));
  const raftOf = async (name: string): Promise<{ term: number; state: string }> => {
    const response = await fetch(`${machines.url(active)}/status?db=${name}`);
    return ((await response.json()) as { store: { raft: never } }).store.raft;
  };
  await until('its node to lead', async () => (await raftOf('app')).state === 'Leader' || null);
  const terms = async (): Promise<string> =>
    `${(await raftOf('main')).term} and ${(await raftOf('app')).term}`;
  const before = await terms();
  const block = ({ db }: Scope, ms: number): void => {
    db.exec('BEGIN; INSERT INTO t VALUES (1)');
    for (const end = Date.now() + ms; Date.now() < end;);
    db.exec('COMMIT');
  };
  await machines.call(active, block, BLOCKED_MS);
  console.log(
    `Raft terms before a transaction that blocks for 10 s: ${before}; after: ${await terms()}`,
  );
}
