/** Runs one row of bench/volume/chores.ts, and measures it until all processes are at rest. */

import fs from 'node:fs';
import { join } from 'node:path';

import { must } from '../../../src/base/pure/assert.ts';
import { childrenOf, cpuOf, sum, untilQuiet, writtenBytesOf } from '../processes.ts';
import type { TestbedNodes } from '../testbed/nodes.ts';
import { outputOf } from '../testbed/programs.ts';
import { diskBytesOf } from './disk.ts';

/** A folder, and the nodes that have it as a volume. */
export interface ChoreSite {
  readonly folder: string;
  /** A folder on another volume, or null if no probes are to run. */
  readonly other: string | null;
  readonly nodes: TestbedNodes | null;
}

/** Figures by their titles. */
export type ChoreFigures = Readonly<Record<string, number>>;

/** One round of a row on one system. */
export interface ChoreSample {
  /** Times and written bytes, which add up over the rows. */
  readonly costs: ChoreFigures;
  /** By node: the most MB by which its data directory has exceeded its size before the row. */
  readonly growth: ChoreFigures;
  /** Waits and memory. */
  readonly peaks: ChoreFigures;
}

/** The title of the CPU time of the command, the mount and all nodes. */
export const ALL_CPU = 'CPU s';

/** The output of run.py. Waits are in seconds. */
interface CommandResult {
  readonly output: string;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly waits: ChoreFigures;
}

const NODE_NAMES = ['holder', 'standby 1', 'standby 2'];
const RUNNER = join(import.meta.dirname, 'run.py');
const DISK_SAMPLE_MS = 100;

/** Returns what `command` has printed, and its figures. Rejects if it or a probe fails. */
export async function measureChore(
  { folder, other, nodes }: ChoreSite,
  command: readonly string[],
): Promise<{ output: string; sample: ChoreSample }> {
  const processes = processesOf(nodes);
  const cpuSince = counter(processes, (pid) => cpuOf(pid) / 1e6);
  const writtenSince = counter(processes, (pid) => writtenBytesOf(pid) / 1e6);
  using disks = watchDisks(nodes);
  const json = await outputOf('python3', RUNNER, folder, other ?? '', ...command);
  const { output, seconds, cpuSeconds, waits } = JSON.parse(json) as CommandResult;
  if (nodes !== null) await untilQuiet();
  const cpu = { command: cpuSeconds, ...cpuSince() };
  const costs = {
    s: seconds,
    [ALL_CPU]: sum(Object.values(cpu)),
    ...titled(ALL_CPU, cpu),
    ...titled('MB written', writtenSince()),
  };
  const peaks = {
    ...titled('longest wait s', waits),
    ...titled('peak MiB', totalsOf(processes, peakMibOf)),
  };
  return { output, sample: { costs, growth: disks.growth(), peaks } };
}

/** Whatever the holder's node has started counts as the mount. */
function processesOf(nodes: TestbedNodes | null): Map<string, number[]> {
  if (nodes === null) return new Map();
  const processes = new Map([['mount', descendantsOf(nodes.holderPid)]]);
  for (const [at, name] of NODE_NAMES.entries()) processes.set(name, [pidOf(nodes, at)]);
  return processes;
}

function counter(
  processes: ReadonlyMap<string, readonly number[]>,
  read: (pid: number) => number,
): () => ChoreFigures {
  const before = new Map([...processes.values()].flat().map((pid) => [pid, read(pid)]));
  return () => totalsOf(processes, (pid) => read(pid) - Number(before.get(pid)));
}

function totalsOf(
  processes: ReadonlyMap<string, readonly number[]>,
  read: (pid: number) => number,
): ChoreFigures {
  return Object.fromEntries([...processes].map(([name, pids]) => [name, sum(pids.map(read))]));
}

function watchDisks(nodes: TestbedNodes | null): Disposable & { growth: () => ChoreFigures } {
  const disks = (nodes === null ? [] : NODE_NAMES.map((_, at) => diskOf(nodes, at))).map(
    (read) => ({ read, sizes: [read()] }),
  );
  const sampleAll = (): void => {
    for (const { read, sizes } of disks) sizes.push(read());
  };
  const timer = setInterval(sampleAll, DISK_SAMPLE_MS);
  return {
    growth: () => {
      sampleAll();
      const grown = disks.map(({ sizes }) => Math.max(...sizes) - Number(sizes[0]));
      return Object.fromEntries(grown.map((bytes, at) => [String(NODE_NAMES[at]), bytes / 1e6]));
    },
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

function diskOf(nodes: TestbedNodes, at: number): () => number {
  const store = fs.realpathSync(must(nodes.stores[at], () => `There is no node ${at}`));
  const pid = pidOf(nodes, at);
  const pids = [pid, ...descendantsOf(pid)];
  return () => diskBytesOf(store, pids);
}

function pidOf({ pids }: TestbedNodes, at: number): number {
  return must(pids[at], () => `There is no node ${at}`);
}

function descendantsOf(pid: number): number[] {
  return childrenOf(pid).flatMap((child) => [child, ...descendantsOf(child)]);
}

function peakMibOf(pid: number): number {
  return Number(/VmHWM:\s+(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}

function titled(title: string, figures: ChoreFigures): ChoreFigures {
  const entries = Object.entries(figures);
  return Object.fromEntries(entries.map(([name, value]) => [`${title}, ${name}`, value]));
}
