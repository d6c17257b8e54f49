// npm run build && node bench/volume/pin.ts --against COMMIT [--rounds 20] [--seconds 3] \
//   [--idle 70]
// Measures what it costs that each node keeps a consistent state of a volume. Both builds get a
// busy volume in turns, with each of `SETTINGS`. Then the volumes are idle, and the nodes' writes
// are counted in two windows. It needs root and `gcc`, and takes about eleven minutes.

import fs from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import { medianRatio, ratioText } from '../statistics.ts';
import { positiveIn } from './files/options.ts';
import { cpuOf, sum, writtenBytesOf } from './processes.ts';
import { inTurn } from './rounds.ts';
import { TestbedNodes } from './testbed/nodes.ts';
import { DELAY_OPTIONS, Testbed } from './testbed/testbed.ts';
import { checkpointsIn } from './wear/cluster.ts';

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

/** With this log, each file has a checkpoint in about each round. */
const SHORT_LOG = ['--compact-bytes', '256KiB'];

const SETTINGS = {
  defaults: [],
  'short log': SHORT_LOG,
  'short log, no history': [...SHORT_LOG, '--history-size', '0'],
};

const ROWS = 2000;
const COMMITS_PER_UPLOAD = 50;
const UPLOAD = Buffer.alloc(300 * 1024, 'upload');
const WARM_UP_ROUNDS = 2;

/** Work that a turn has caused may end after it, and should not slow the other build. */
const AFTER_TURN_MS = 300;

const { values } = parseArgs({
  options: {
    ...DELAY_OPTIONS,
    against: { type: 'string' },
    rounds: { type: 'string', default: '20' },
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
for (const [settings, flags] of Object.entries(SETTINGS)) {
  const before = await startSide(`${settings}, before`, earlierRoot, flags);
  const now = await startSide(`${settings}, now`, ROOT, flags);
  sides.push(before, now);
  await runRounds([before, now]);
  console.table({ [before.name]: busyRow(before, before), [now.name]: busyRow(now, before) });
}
console.table(Object.fromEntries(await Promise.all(sides.map(idleRow))));
process.exit();

async function startSide(name: string, root: string, flags: readonly string[]): Promise<PinSide> {
  const nodes = await TestbedNodes.start(lasting, testbed, { root, flags });
  const folder = await nodes.mount('data');
  const files = ['orders.db', 'items.db'].map((file) => new DatabaseSync(join(folder, file)));
  for (const file of files)
    file.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; CREATE TABLE item (data);
      WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS})
      INSERT INTO item SELECT randomblob(3000) FROM n`);
  return { name, nodes, folder, files, rounds: [] };
}

/** A build's CPU time counts during the other's turn too, because the pin puts work off. */
async function runRounds(pair: readonly PinSide[]): Promise<void> {
  const usedBy = ({ nodes }: PinSide) => ({
    cpuMs: sum(nodes.pids.map(cpuOf)) / 1000,
    checkpoints: sum(nodes.stores.map(checkpointsIn)),
  });
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
    const order = inTurn(pair, round).map((side) => ({ side, first: usedBy(side) }));
    const turns = [];
    for (const one of order) turns.push({ ...one, ...(await runTurn(one.side)) });
    if (round < 0) continue;
    for (const { side, first, commits, seconds } of turns) {
      const last = usedBy(side);
      const checkpoints = last.checkpoints - first.checkpoints;
      side.rounds.push({ commits, seconds, cpuMs: last.cpuMs - first.cpuMs, checkpoints });
    }
  }
}

/**
 * Commits to both files in turn, and sometimes replaces an upload. A checkpoint waits for the
 * positions that come with an upload, so the last commits' checkpoints may fall after the turn. A
 * turn therefore needs many uploads, and does not end with one.
 */
async function runTurn(side: PinSide): Promise<Pick<BusyRound, 'commits' | 'seconds'>> {
  const { folder, files } = side;
  const beganAt = performance.now();
  let commits = 0;
  // Each turn has the same share of uploads.
  while (performance.now() - beganAt < roundMs || commits % COMMITS_PER_UPLOAD !== 0) {
    for (const file of files) {
      const row = 1 + Math.floor(Math.random() * ROWS);
      file.exec(`UPDATE item SET data = randomblob(3000) WHERE rowid = ${row}`);
      if (++commits % COMMITS_PER_UPLOAD === COMMITS_PER_UPLOAD / 2)
        fs.writeFileSync(join(folder, 'upload'), UPLOAD);
    }
  }
  const seconds = (performance.now() - beganAt) / 1000;
  await delay(AFTER_TURN_MS);
  return { commits, seconds };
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
    if (medianRatio(ratios) === null) return ratioText(ratios);
    const percent = 100 * (of(side) / of(before) - 1);
    return `${percent.toFixed(1)} ± ${(100 * standardErrorOf(ratios)).toFixed(1)} %`;
  };
  return {
    'commits/s': Math.round(total(side, 'commits') / total(side, 'seconds')),
    'CPU ms a commit': Number((total(side, 'cpuMs') / total(side, 'commits')).toFixed(2)),
    checkpoints: total(side, 'checkpoints'),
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

/** The first window has what the busy volume has left to do. The second shows an idle volume. */
async function idleRow({ name, nodes }: PinSide): Promise<[string, object]> {
  const leftOver = await writesInWindow(nodes);
  const beganAt = Date.now();
  const idle = await writesInWindow(nodes);
  const changed = changedSince(nodes, beganAt).join(', ');
  return [name, { 'after the work': leftOver, idle, 'changed while idle': changed }];
}

async function writesInWindow(nodes: TestbedNodes): Promise<string> {
  const first = writesOf(nodes);
  await delay(idleMs);
  const last = writesOf(nodes);
  return `${(last.bytes - first.bytes) / 1024} KiB, ${last.syncs - first.syncs} syncs`;
}

function writesOf({ pids, stores }: TestbedNodes): { bytes: number; syncs: number } {
  const syncsOf = (store: string): number =>
    Number(fs.readFileSync(join(dirname(store), 'syncs')).readBigUInt64LE());
  return { bytes: sum(pids.map(writtenBytesOf)), syncs: sum(stores.map(syncsOf)) };
}

/** Returns the names in the data directories at or below which something has changed. */
function changedSince({ stores }: TestbedNodes, sinceMs: number): string[] {
  const changed = new Set<string>();
  for (const store of stores)
    for (const path of fs.globSync('**', { cwd: store })) {
      const stat = fs.lstatSync(join(store, path), { throwIfNoEntry: false });
      if (stat === undefined || stat.mtimeMs >= sinceMs) changed.add(path.replace(/\/.*/, ''));
    }
  return [...changed].toSorted();
}
