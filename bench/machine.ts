import { cpus, loadavg, release, totalmem } from 'node:os';

import { DISK_MS_MIN } from '../src/base/pure/disk-problems.ts';
import { measureSyncs } from '../src/cli/bench/syncs.ts';

/** The machine on which the benchmark ran. */
export interface Machine {
  readonly node: string;
  readonly kernel: string;
  readonly processors: string;
  readonly memoryGib: number;
  /** The median time of one small append plus fdatasync in the data directory. */
  readonly syncP50Ms: number;
  readonly syncP99Ms: number;
  /**
   * The one-minute load average at the start. If it is high, other programs distort the results.
   */
  readonly load: number;
}

const GIB = 2 ** 30;

/** Collects information about the machine, and measures sync latency in `directory`. */
export function describeMachine(directory: string): Machine {
  const processors = cpus();
  const syncs = measureSyncs(directory);
  return {
    node: process.version,
    kernel: `${process.platform} ${release()}`,
    processors: `${processors.length} × ${processors[0]?.model ?? 'unknown'}`,
    memoryGib: Math.round(totalmem() / GIB),
    syncP50Ms: syncs.percentileMs(0.5),
    syncP99Ms: syncs.percentileMs(0.99),
    load: loadavg()[0] ?? 0,
  };
}

/** Formats the machine description for the report header. */
export function formatMachine(machine: Machine): string {
  const { node, kernel, processors, memoryGib, syncP50Ms, syncP99Ms, load } = machine;
  const lines = [
    `${processors}, ${memoryGib} GiB, ${kernel}, Node ${node}; the load generator ` +
      'runs on the same CPUs',
    `append + fdatasync: p50 ${syncP50Ms.toFixed(3)} ms, p99 ${syncP99Ms.toFixed(3)} ms`,
  ];
  if (syncP50Ms < DISK_MS_MIN) {
    lines.push('The data directory seems to be in memory: use --data to choose one on a disk');
  }
  if (load > 0.5) {
    lines.push(`load average ${load.toFixed(1)} at the start: results may be distorted`);
  }
  return lines.join('\n');
}
