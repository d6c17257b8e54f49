// node bench/scrub.ts [MIB]: the cost of the background check at its default rate. Two single nodes
// have the same files, and one has the check off. The default size takes about three minutes.

import { type ChildProcess, execFile, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { findFreePorts } from '../src/base/net/free-ports.ts';
import type { ScrubReport } from '../src/cluster/scrub/report.ts';
import { open, type Quorlite } from '../src/index.ts';
import { ratioText } from './statistics.ts';

const MIB = 1_048_576;
const WRITERS = 32;

/** The nodes take turns, so that the machine disturbs them equally. */
const TURN_MS = 500;

/** A node without a stored pass begins its first after this long. */
const PAUSE_MS = 3000;

interface Contender {
  readonly child: ChildProcess;
  readonly directory: string;
  readonly http: string;
}

const [first = '24', ...rest] = process.argv.slice(2);
if (first === 'node') await serve(rest);
else if (/^[1-9]\d*$/.test(first)) await compare(Number(first));
else console.error('Usage: node bench/scrub.ts [MiB of rows, and of files]');

async function compare(mebibytes: number): Promise<void> {
  const folder = fs.mkdtempSync(`${tmpdir()}/quorlite-scrub-`);
  try {
    await fill(folder, mebibytes);
    await withNodes(folder, measureIdle);
    await withNodes(folder, measureBusy);
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

/** Stores rows with their history, a volume with large files, and small databases. */
async function fill(folder: string, mebibytes: number): Promise<void> {
  const http = `127.0.0.1:${(await findFreePorts(1))[0]}`;
  await using db = await open({ directory: `${folder}/data`, http: { listen: http } });
  await db.batch(['CREATE TABLE large (v)', 'CREATE TABLE t (id INTEGER PRIMARY KEY, v)']);
  fs.mkdirSync(`${folder}/files`);
  for (let at = 0; at < mebibytes; at++) {
    await db.execute('INSERT INTO large VALUES (randomblob(?))', [MIB]);
    fs.writeFileSync(`${folder}/files/${at}`, randomBytes(MIB));
    await db.databases.create(`small${at}`);
    await db.database(`small${at}`).execute('CREATE TABLE t AS SELECT 1');
  }
  const main = `${import.meta.dirname}/../src/cli/main.ts`;
  const words = ['volume', 'create', 'files', '--from', `${folder}/files`];
  await promisify(execFile)(process.execPath, [main, ...words, '--url', `http://${http}`]);
}

async function withNodes(
  folder: string,
  measure: (on: Contender, off: Contender) => Promise<void>,
): Promise<void> {
  const [on, off] = (await findFreePorts(2)).map((port, at): Contender => {
    const directory = `${folder}/${at}`;
    const http = `127.0.0.1:${port}`;
    fs.cpSync(`${folder}/data`, directory, { recursive: true });
    fs.rmSync(`${directory}/scrub.json`, { force: true });
    const child = fork(import.meta.filename, ['node', directory, http, at === 0 ? 'on' : 'off']);
    return { child, directory, http };
  }) as [Contender, Contender];
  try {
    await Promise.all([on, off].map(({ child }) => once(child, 'message')));
    await measure(on, off);
  } finally {
    for (const { child, directory } of [on, off]) {
      if (child.kill('SIGKILL')) await once(child, 'exit');
      fs.rmSync(directory, { recursive: true });
    }
  }
}

/** Compares the CPU time during one pass. Its end is read from the disk, which costs no request. */
async function measureIdle(on: Contender, off: Contender): Promise<void> {
  await delay(PAUSE_MS - TURN_MS);
  await Promise.all([ask(on, 'cpu'), ask(off, 'cpu')]);
  const start = performance.now();
  while (!hasEndedPass(on)) await delay(100);
  const ms = performance.now() - start;
  const [onMs, offMs] = await Promise.all([ask(on, 'cpu'), ask(off, 'cpu')]);
  const share = (cpuMs: number): string => `${((100 * cpuMs) / ms).toFixed(2)} %`;
  console.log(`idle: a pass reads ${await readText(on, ms)}`);
  console.log(`idle: ${share(onMs)} of a core with the check, ${share(offMs)} without`);
  console.log(`idle: the check takes ${share(onMs - offMs)} of a core`);
}

/** Compares the rates of inserts while a pass runs, for at most 45 seconds. */
async function measureBusy(on: Contender, off: Contender): Promise<void> {
  for (let ms = 0; ms < PAUSE_MS; ms += TURN_MS)
    await Promise.all([ask(on, 'write'), ask(off, 'write')]);
  const start = performance.now();
  const rates: { on: number; off: number }[] = [];
  while (!hasEndedPass(on) && performance.now() < start + 45_000) {
    const round = { on: 0, off: 0 };
    for (const name of ['on', 'off', 'off', 'on'] as const)
      round[name] += (await ask({ on, off }[name], 'write')) / 2;
    rates.push(round);
  }
  const mean = (name: 'on' | 'off'): number =>
    Math.round(rates.reduce((sum, round) => sum + round[name], 0) / rates.length);
  const share = ratioText(
    rates.map((round) => round.on / round.off),
    3,
  );
  console.log(`busy: the check reads ${await readText(on, performance.now() - start)}`);
  console.log(`busy: ${mean('on')} inserts a second with the check, ${mean('off')} without`);
  console.log(`busy: ${share} of the rate, as the median of ${rates.length} rounds`);
}

function hasEndedPass({ directory }: Contender): boolean {
  const path = `${directory}/scrub.json`;
  return fs.existsSync(path) && fs.readFileSync(path, 'utf8').includes('endedMs');
}

async function readText({ http }: Contender, ms: number): Promise<string> {
  const report = (await (await fetch(`http://${http}/status?key=scrub`)).json()) as ScrubReport;
  return `${Math.round(report.readBytes / MIB)} MiB in ${Math.round(ms / 1000)} s`;
}

async function ask({ child }: Contender, order: 'cpu' | 'write'): Promise<number> {
  child.send(order);
  return Number((await once(child, 'message'))[0]);
}

/** Answers `cpu` with the milliseconds since the last such order, and `write` with a rate. */
async function serve([directory = '', http = '', check]: readonly string[]): Promise<void> {
  const pace = check === 'on' ? { scrubPauseMs: PAUSE_MS } : { scrubBytesPerSecond: 0 };
  const db = await open({ directory, http: { listen: http }, ...pace });
  let before = process.cpuUsage();
  process.on('disconnect', () => process.exit());
  process.on('message', (order) => {
    if (order === 'write') return void write(db).then((rate) => process.send?.(rate));
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    process.send?.((user + system) / 1000);
  });
  process.send?.(0);
}

async function write(db: Quorlite): Promise<number> {
  const start = performance.now();
  let count = 0;
  const writer = async (): Promise<void> => {
    for (; performance.now() < start + TURN_MS; count++)
      await db.execute('INSERT INTO t (v) VALUES (hex(randomblob(16)))');
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return (1000 * count) / (performance.now() - start);
}
