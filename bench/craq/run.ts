import type { Usage } from './node-process.ts';

/** The chain lengths measured in the CRAQ paper. */
export const LENGTHS: readonly number[] = [3, 5, 7];

/** Each mode selects a protocol and the nodes that serve linearizable reads. */
export const MODES = ['CRAQ', 'tail only', 'Raft, leader', 'Raft, all nodes'] as const;

/** The parameters of one measurement. */
export interface Run {
  readonly length: number;
  readonly mode: (typeof MODES)[number];
  /**
   * The clients that generate the load:
   * - `many`: 50 clients for each node that serves reads.
   * - `one`: a single client, connected to the head of the chain.
   * - `test-and-set`: like `one`, but the writes are conditional.
   * - `dirty`: one client reads at the head while other clients write.
   */
  readonly clients: 'many' | 'one' | 'test-and-set' | 'dirty';
  readonly writePercent: number;
  readonly isCapped: boolean;
  readonly syncDelayMs: number;
}

/** Throughput and latency of either reads or writes. */
export interface Rate {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The result of a `Run`. */
export interface Sample {
  readonly reads: Rate;
  readonly writes: Rate;
  readonly seconds: number;
  /** Each node's CPU time and message counts. The chain's head or the Raft leader is first. */
  readonly nodes: readonly (Usage & { readonly isReader: boolean })[];
  readonly dirtyShare: number;
  readonly queriesPerRead: number;
  /**
   * True if the run capped each node's throughput, but the machine was too slow to reach the cap.
   * The measurement is then unreliable.
   */
  readonly isDisturbed: boolean;
}

/** Looks up the measurements with the given parameters. */
export interface Results {
  /** Returns the sample of each round. */
  readonly rounds: (run: Partial<Run>) => readonly Sample[];
  /** Returns the round whose rate is in the middle. */
  readonly median: (run: Partial<Run>) => Sample;
}

/** The report for one part of the benchmark. */
export interface Section {
  /** The report in Markdown. */
  readonly text: string;
  /** Further tables, which are printed, but not written to the page. */
  readonly details?: string;
  /** The plot in SVG format. */
  readonly plot?: string;
}

/** A part of the benchmark: the measurements that it needs, and a function that reports them. */
export interface Part {
  readonly runs: readonly Partial<Run>[];
  readonly report: (results: Results) => Section;
}

/**
 * Fills in the default parameters. The fields always have the same order, so the JSON of the result
 * can be used as a map key.
 */
export function complete(run: Partial<Run>): Run {
  return {
    length: 3,
    mode: 'CRAQ',
    clients: 'many',
    writePercent: 0,
    isCapped: false,
    syncDelayMs: 0,
    ...run,
  };
}

/** Returns the sum of `value` over all items. */
export function sum<T>(items: readonly T[], value: (item: T, index: number) => number): number {
  return items.reduce((total, item, index) => total + value(item, index), 0);
}

/** Returns for each round the `figure` of one run over that of another. */
export function roundRatios(
  results: Results,
  [own, base]: readonly [Partial<Run>, Partial<Run>],
  figure: (sample: Sample) => number,
): number[] {
  const bases = results.rounds(base).map(figure);
  return results.rounds(own).map((sample, round) => figure(sample) / Number(bases[round]));
}
