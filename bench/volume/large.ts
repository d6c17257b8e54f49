// npm run build && QUORLITE_TEST_BUILT=1 unshare -m node bench/volume/large.ts [MEGABYTES] [FILES]
// Measures a volume on three nodes, beside a local folder with the same files. It needs root.

import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';

import { Machines } from '../../test/cluster/run/machines.ts';
import { sh } from '../../test/volume/volume-test.ts';
import { median, RATIO_ROUNDS, ratioText } from '../statistics.ts';
import { VolumeCluster } from './cluster.ts';

const [MEGABYTES = 2000, FILES = 100_000] = process.argv.slice(2).map(Number);
const ROWS = MEGABYTES * 1000;
const KEYS = 2000;
const FILES_IN_DIRECTORY = 500;
const FLAGS = ['--election-timeout', '1s'];
const TAKEOVERS = 5;
const ROUND_MS = 300;
const UPLOAD = crypto.getRandomValues(Buffer.alloc(65_536));

/** One operation on a folder and its database. `step` counts the operations. */
type Operation = (folder: string, db: DatabaseSync) => (step: number) => unknown;

const OPERATIONS: Readonly<Record<string, Operation>> = {
  'warm read by key': (_, db) => {
    const select = db.prepare('SELECT length(v) FROM t WHERE id = ?');
    const read = (step: number): unknown => select.get(1 + (((step % KEYS) * 7919) % ROWS));
    // One round is too short to bring all these rows into the cache.
    for (let step = 0; step < KEYS; step++) read(step);
    return read;
  },
  'warm scan of 20 MB': (_, db) => () => db.exec('SELECT sum(length(v)) FROM t WHERE id <= 20000'),
  'warm open, read and close of a small file': (folder) => (step) =>
    fs.readFileSync(fileOf(folder, step % 100)),
  'commit of one row': (_, db) => () => db.exec('INSERT INTO t (v) VALUES (randomblob(100))'),
  'write and sync of 64 KiB': (folder) => (step) =>
    fs.writeFileSync(`${folder}/upload-${step}`, UPLOAD, { flush: true }),
};

await using machines = await Machines.make(3);
fill(machines.path(0, 'data'));
const startedAt = performance.now();
const cluster = await VolumeCluster.start(machines, FLAGS);
console.log(
  `moved in ${MEGABYTES} MB and ${FILES} files: ` +
    `${Math.round((performance.now() - startedAt) / 1000)} s`,
);
const takeovers: number[] = [];
while (takeovers.length < TAKEOVERS) takeovers.push(await takeOver());
console.log(`from kill -9 to the start of the standby's command: ${takeovers.join(', ')} ms`);
const mounted = cluster.folder;
await timeOnce('first stat of all files', 'du -s .');
await timeOnce('first read of the database', 'cat app.db > /dev/null');
for (const [name, operation] of Object.entries(OPERATIONS)) compare(name, operation);
console.log(
  `the mount's peak memory: ${await sh('/', `grep VmHWM /proc/${cluster.mountPid}/status`)}`,
);

function fill(folder: string): void {
  for (let number = 0; number < FILES; number++) {
    if (number % FILES_IN_DIRECTORY === 0)
      fs.mkdirSync(`${folder}/${number / FILES_IN_DIRECTORY}`, { recursive: true });
    fs.writeFileSync(fileOf(folder, number), `file ${number}\n`.repeat(20));
  }
  using db = new DatabaseSync(`${folder}/app.db`);
  db.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, v);
    WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${ROWS})
    INSERT INTO t (v) SELECT randomblob(990) FROM n; PRAGMA journal_mode = WAL`);
}

function fileOf(folder: string, number: number): string {
  return `${folder}/${Math.floor(number / FILES_IN_DIRECTORY)}/file-${number}.txt`;
}

async function takeOver(): Promise<number> {
  await sh(cluster.folder, "sqlite3 app.db 'INSERT INTO t (v) VALUES (1)'");
  await delay(3000);
  return Math.round(await cluster.failOver());
}

async function timeOnce(name: string, command: string): Promise<void> {
  const beganAt = performance.now();
  await sh(mounted, command);
  console.log(`${name}: ${Math.round(performance.now() - beganAt)} ms`);
}

function compare(name: string, operation: Operation): void {
  const local = machines.path(0, 'data.before-quorlite');
  using localDb = new DatabaseSync(`${local}/app.db`);
  using volumeDb = new DatabaseSync(`${mounted}/app.db`);
  const sides = [operation(local, localDb), operation(mounted, volumeDb)];
  // The first round warms the caches.
  const rounds = Array.from(
    { length: RATIO_ROUNDS + 1 },
    () => sides.map(rateOf) as [number, number],
  ).slice(1);
  const rate = median(rounds.map(([, volume]) => volume))?.toFixed(0);
  const ratio = ratioText(rounds.map(([own, volume]) => volume / own));
  console.log(`${name}: ${rate}/s, ${ratio} times the local rate`);
}

function rateOf(run: (step: number) => unknown): number {
  const beganAt = performance.now();
  let steps = 0;
  while (performance.now() - beganAt < ROUND_MS) run(steps++);
  return (1000 * steps) / (performance.now() - beganAt);
}
