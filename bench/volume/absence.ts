// npm run build && node bench/volume/absence.ts [--against COMMIT] [--megabytes 1000] \
//   [--minutes 1,20] [--watch 80]
// A standby is killed, misses ten small commits to a SQLite file in a volume and ten to a database
// of a SQL client, and returns. Prints what its process has written and read by the time that it
// has been current for `--watch` seconds, with a checkpoint. Both builds run at the same time. It
// needs root, and disk space for eight copies of a database for each build.

import fs from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { Program } from '../systems/program.ts';
import { positiveIn } from './files/options.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { outputOf } from './testbed/programs.ts';
import { DELAY_OPTIONS, openDirectory, Testbed } from './testbed/testbed.ts';

interface AbsenceSide {
  readonly name: string;
  readonly nodes: TestbedNodes;
  readonly standby: Program;
  /** The application's connection to its file in the volume. */
  readonly file: DatabaseSync;
}

const FILE = 'app.db';
const COMMITS = 10;
const INSERT = 'INSERT INTO item VALUES (randomblob(200))';

/** With some log, a node starts as it does after months: with larger files for its journal. */
const AGE = 'INSERT INTO item VALUES (randomblob(2000000))';

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    against: { type: 'string' },
    megabytes: { type: 'string', default: '1000' },
    minutes: { type: 'string', default: '1,20' },
    watch: { type: 'string', default: '80' },
  },
});
const { against } = values;
const absences = values.minutes.split(',').map((minutes) => positiveIn({ minutes })('minutes'));
const watchMs = 1000 * positiveIn(values)('watch');
const roots = new Map([['now', ROOT]]);
if (against !== undefined)
  roots.set('before', isAbsolute(against) ? against : await checkout(against));

const testbed = Testbed.enter(values);
await using stack = new AsyncDisposableStack();
const source = openDirectory(stack);
createFile(positiveIn(values)('megabytes'));
const sides: AbsenceSide[] = [];
for (const [name, root] of roots) sides.push(await startSide(name, root));
fs.rmSync(join(source, FILE));
console.error('The databases are filled');
for (const minutes of absences)
  console.table(await Promise.all(sides.map((side) => measureAbsence(side, minutes))));

function createFile(megabytes: number): void {
  using database = new DatabaseSync(join(source, FILE));
  database.exec('PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; CREATE TABLE item (data)');
  for (let added = 0; added < megabytes; added++)
    database.exec('INSERT INTO item VALUES (zeroblob(1000000))');
  database.exec('PRAGMA journal_mode = WAL');
}

async function startSide(name: string, root: string): Promise<AbsenceSide> {
  const nodes = await TestbedNodes.start(stack, testbed, { root });
  await nodes.command('database', 'create', 'shop');
  await nodes.command('load', join(source, FILE), '--db', 'shop');
  const folder = await nodes.mount('data', { create: ['--from', source] });
  const file = stack.use(new DatabaseSync(join(folder, FILE)));
  const side = { name, nodes, file, standby: must(nodes.servers[2], () => 'No third node') };
  await execute(side, 'main', `CREATE TABLE item (data); ${AGE}`);
  await commit(side);
  await untilCurrent(side);
  return side;
}

async function measureAbsence(side: AbsenceSide, minutes: number): Promise<object> {
  const { name, standby } = side;
  await standby.end('SIGKILL');
  const absence = delay(minutes * 60_000);
  for (let done = 0; done < COMMITS; done++) await commit(side);
  await absence;
  const startedAt = performance.now();
  standby.start();
  await untilCurrent(side);
  const seconds = (performance.now() - startedAt) / 1000;
  await delay(watchMs);
  const metrics = await askStandby(side, '/metrics');
  for (const [, database] of metrics.matchAll(/^quorlite_log_bytes\{database="(.+?)"/gm))
    await askStandby(side, `/snapshot?db=${database}`, '--request', 'POST');
  const counters = fs.readFileSync(`/proc/${standby.pid}/io`, 'latin1');
  return {
    build: name,
    'minutes away': minutes,
    'MB written': Math.round(numberAfter('write_bytes:', counters) / 1e5) / 10,
    'MB read': Math.round(numberAfter('rchar:', counters) / 1e6),
    snapshots: numberAfter('quorlite_snapshots_installed_total', metrics),
    'seconds until current': Math.round(seconds),
  };
}

async function commit(side: AbsenceSide): Promise<void> {
  side.file.exec(INSERT);
  await execute(side, 'shop', INSERT);
}

async function execute({ nodes }: AbsenceSide, database: string, sql: string): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const request = { method: 'POST', headers, body: JSON.stringify([sql]) };
  const answer = await (await fetch(`${nodes.url}/db/execute?db=${database}`, request)).text();
  if (!answer.includes('rows_affected')) throw new Error(`The commit has failed: ${answer}`);
}

async function untilCurrent(side: AbsenceSide): Promise<void> {
  await askStandby(
    side,
    '/readyz?sync',
    '--retry',
    '600',
    '--retry-delay',
    '1',
    '--retry-all-errors',
  );
}

function askStandby({ nodes }: AbsenceSide, path: string, ...flags: string[]): Promise<string> {
  const curl = ['curl', '--silent', '--fail', '--noproxy', '*', ...flags];
  return outputOf(...nodes.machines[2].enter, ...curl, `${nodes.url}${path}`);
}

function numberAfter(label: string, text: string): number {
  const match = new RegExp(`^${label} (\\d+)`, 'm').exec(text);
  return Number(must(match, () => `${label} is missing`)[1]);
}
