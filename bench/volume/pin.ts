// npm run build && node bench/volume/pin.ts --against COMMIT [--rounds 10] [--seconds 3] \
//   [--idle 70]
// Measures what it costs that each node keeps a consistent state of a volume. Both builds get a
// busy volume in turns, with the default history and without one. Then the volumes are idle, and
// the standbys' writes are counted. It needs root and `gcc`, and takes about five minutes.

import fs from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { positiveIn } from './files/options.ts';
import { cpuOf, sum, writtenBytesOf } from './processes.ts';
import { inTurn } from './rounds.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { DELAY_OPTIONS, Testbed } from './testbed/testbed.ts';
import { checkpointsIn, settleStandby } from './wear/cluster.ts';

interface PinSide {
  readonly name: string;
  readonly nodes: TestbedNodes;
  readonly folder: string;
  readonly files: readonly DatabaseSync[];
  readonly rounds: BusyRound[];
}

interface BusyRound {
  readonly commits: number;
  readonly seconds: number;
  /** The time of all three nodes. */
  readonly cpuMs: number;
  readonly checkpoints: number;
}

const HISTORIES = { 'default history': [], 'no history': ['--history-size', '0'] };

/** With this log, each file has a checkpoint in about each round. */
const FREQUENT_CHECKPOINTS = ['--compact-bytes', '256KiB'];

const ROWS = 2000;
const COMMITS_PER_UPLOAD = 50;
const UPLOAD = Buffer.alloc(300 * 1024, 'upload');
const WARM_UP_ROUNDS = 2;

/** Work that a round has caused may end after it. Its CPU time counts too. */
const AFTER_ROUND_MS = 300;

/** The holder stores the positions of the SQLite files within a second of a commit. */
const POSITIONS_MS = 2000;

/** What a checkpoint leaves to do is done in this time. */
const BEFORE_IDLE_MS = 20_000;

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    against: { type: 'string' },
    rounds: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '3' },
    idle: { type: 'string', default: '70' },
  },
});
const { against } = values;
if (against === undefined) throw new Error('Give the build to compare with: --against COMMIT');
const rounds = Math.ceil(positiveIn(values)('rounds'));
const roundMs = 1000 * positiveIn(values)('seconds');
const idleMs = 1000 * positiveIn(values)('idle');
const earlierRoot = isAbsolute(against) ? against : await checkout(against);

const testbed = Testbed.enter(values);
// The nodes need no orderly stop: they end with the benchmark's namespaces.
const lasting = new AsyncDisposableStack();
const sides: PinSide[] = [];
for (const [history, flags] of Object.entries(HISTORIES)) {
  const before = await startSide(`${history}, before`, earlierRoot, flags);
  const now = await startSide(`${history}, now`, ROOT, flags);
  sides.push(before, now);
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++)
    for (const side of inTurn([before, now], round)) {
      const measured = await runRound(side);
      if (round >= 0) side.rounds.push(measured);
    }
  console.table({ [before.name]: busyRow(before, before), [now.name]: busyRow(now, before) });
}
console.table(Object.fromEntries(await Promise.all(sides.map(idleRow))));
process.exit();

async function startSide(name: string, root: string, flags: readonly string[]): Promise<PinSide> {
  const options = { root, flags: [...FREQUENT_CHECKPOINTS, ...flags] };
  const nodes = await TestbedNodes.start(lasting, testbed, options);
  const folder = await nodes.mount('data');
  const files = ['orders.db', 'items.db'].map((file) => new DatabaseSync(join(folder, file)));
  for (const file of files)
    file.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; CREATE TABLE item (data);
      WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS})
      INSERT INTO item SELECT randomblob(3000) FROM n`);
  return { name, nodes, folder, files, rounds: [] };
}

/** Commits to both files in turn, and sometimes replaces an upload. */
async function runRound({ nodes, folder, files }: PinSide): Promise<BusyRound> {
  const cpuMs = (): number => sum(nodes.pids.map(cpuOf)) / 1000;
  const first = { cpuMs: cpuMs(), checkpoints: checkpointsIn(standbyOf(nodes).store) };
  const beganAt = performance.now();
  let commits = 0;
  while (performance.now() - beganAt < roundMs) {
    for (const file of files) {
      const row = 1 + Math.floor(Math.random() * ROWS);
      file.exec(`UPDATE item SET data = randomblob(3000) WHERE rowid = ${row}`);
      if (++commits % COMMITS_PER_UPLOAD === 0) fs.writeFileSync(join(folder, 'upload'), UPLOAD);
    }
  }
  const seconds = (performance.now() - beganAt) / 1000;
  await delay(AFTER_ROUND_MS);
  const checkpoints = checkpointsIn(standbyOf(nodes).store) - first.checkpoints;
  return { commits, seconds, cpuMs: cpuMs() - first.cpuMs, checkpoints };
}

/** The changes compare the totals. Their errors come from the differences between the rounds. */
function busyRow(side: PinSide, before: PinSide): object {
  const total = ({ rounds: all }: PinSide, key: keyof BusyRound): number =>
    sum(all.map((round) => round[key]));
  const change = (above: keyof BusyRound, below: keyof BusyRound): string => {
    const of = (one: PinSide): number => total(one, above) / total(one, below);
    const ratios = side.rounds.map((round, at) => {
      const other = must(before.rounds[at], () => `The round ${at} is missing`);
      return round[above] / round[below] / (other[above] / other[below]);
    });
    const percent = 100 * (of(side) / of(before) - 1);
    return `${percent.toFixed(1)} ± ${(100 * standardErrorOf(ratios)).toFixed(1)} %`;
  };
  return {
    'commits/s': Math.round(total(side, 'commits') / total(side, 'seconds')),
    'CPU ms a commit': Number((total(side, 'cpuMs') / total(side, 'commits')).toFixed(2)),
    "a standby's checkpoints": total(side, 'checkpoints'),
    ...(side !== before && {
      'change of rate': change('commits', 'seconds'),
      'change of CPU': change('cpuMs', 'commits'),
    }),
  };
}

function standardErrorOf(samples: readonly number[]): number {
  const mean = sum(samples) / samples.length;
  const squares = sum(samples.map((sample) => (sample - mean) ** 2));
  return Math.sqrt(squares / (samples.length - 1) / samples.length);
}

async function idleRow({ name, nodes }: PinSide): Promise<[string, object]> {
  const { pid, store } = standbyOf(nodes);
  const count = () => ({
    bytes: writtenBytesOf(pid),
    syncs: Number(fs.readFileSync(join(dirname(store), 'syncs')).readBigUInt64LE()),
  });
  await delay(POSITIONS_MS);
  // An earlier change has its checkpoint now, and not while the writes are counted.
  await settleStandby(nodes.machines[2], nodes.url);
  await delay(BEFORE_IDLE_MS);
  const first = count();
  await delay(idleMs);
  const last = count();
  return [name, { 'idle bytes': last.bytes - first.bytes, 'idle syncs': last.syncs - first.syncs }];
}

function standbyOf({ pids, stores }: TestbedNodes): { pid: number; store: string } {
  const missing = (): string => 'There is no third node';
  return { pid: must(pids[2], missing), store: must(stores[2], missing) };
}
