import { appendFileSync, readdirSync, readFileSync } from 'node:fs';

import { median } from '../../bench/statistics.ts';
import type { Testbed } from './testbed.ts';

/** What is measured of each node, with the titles for the report. */
export const MEASURES = {
  memoryMib: 'resident memory, MiB',
  openFiles: 'open files and sockets',
  diskMib: 'disk use, MiB',
  medianMs: 'median latency, ms',
  slowestMs: 'highest latency, ms',
} as const;

/** The name of a measured quantity. */
export type Measure = keyof typeof MEASURES;

/** One node at one time. A value is null if the node was down, or answered no request. */
export interface Sample extends Readonly<Record<Measure, number | null>> {
  readonly node: string;
  /** Seconds since the workloads began. */
  readonly atS: number;
}

const MIB = 1024 * 1024;

/** Measures the nodes from outside, so that it also works while they are paused. */
export class Sampler {
  readonly samples: Sample[] = [];
  readonly #testbed: Testbed;
  readonly #file: string;
  #latencies: { readonly node: number; readonly ms: number }[] = [];

  /** Each sample is also appended to `file`, as a line of JSON. */
  constructor(testbed: Testbed, file: string) {
    this.#testbed = testbed;
    this.#file = file;
  }

  /** Adds an answered request to the next sample. */
  addLatency(answered: { readonly node: number; readonly ms: number }): void {
    this.#latencies.push(answered);
  }

  /** Takes a sample of every node. */
  take(atS: number): void {
    const testbed = this.#testbed;
    for (const at of testbed.nodes) {
      const times = this.#latencies.filter(({ node }) => node === at).map(({ ms }) => ms);
      const sample: Sample = {
        node: testbed.id(at),
        atS,
        ...measureProcess(testbed.cluster.node(at).pid),
        diskMib: testbed.disk(at).usedBytes / MIB,
        medianMs: median(times),
        slowestMs: times.length === 0 ? null : Math.max(...times),
      };
      this.samples.push(sample);
      appendFileSync(this.#file, `${JSON.stringify(sample)}\n`);
    }
    this.#latencies = [];
  }
}

function measureProcess(pid: number | null): Pick<Sample, 'memoryMib' | 'openFiles'> {
  const down = { memoryMib: null, openFiles: null };
  if (pid === null) return down;
  try {
    const kib = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
    if (kib === undefined) return down;
    return { memoryMib: Number(kib) / 1024, openFiles: readdirSync(`/proc/${pid}/fd`).length };
  } catch {
    // The process has just exited.
    return down;
  }
}
