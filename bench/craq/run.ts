import type { Usage } from './node-process.ts';

/** The lengths of the paper's chains. */
export const LENGTHS: readonly number[] = [3, 5, 7];

/** The protocol, and who answers linearizable reads. */
export const MODES = ['CRAQ', 'tail only', 'Raft, leader', 'Raft, all nodes'] as const;

/** One measurement. */
export interface Run {
  readonly length: number;
  readonly mode: (typeof MODES)[number];
  /**
   * `many`: 50 clients per reading node. `one`: one client, at the head. `test-and-set`: the same
   * with conditional writes. `dirty`: one reader at the head, beside clients that only write.
   */
  readonly clients: 'many' | 'one' | 'test-and-set' | 'dirty';
  readonly writePercent: number;
  readonly isCapped: boolean;
  readonly syncDelayMs: number;
}

/** Requests of one kind. */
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
  /** The head or leader comes first. */
  readonly nodes: readonly (Usage & { readonly isReader: boolean })[];
  readonly dirtyShare: number;
  readonly questionsPerRead: number;
  /** The nodes had a cap, but did not reach it: the machine was the limit. */
  readonly isDisturbed: boolean;
}

/** Gives the result of a run. */
export type Results = (run: Partial<Run>) => Sample;

/** What a part of the benchmark found. */
export interface Section {
  /** Markdown. */
  readonly text: string;
  /** SVG. */
  readonly plot?: string;
  /** Targets that were not met. */
  readonly misses?: readonly string[];
}

/** A part of the benchmark. */
export interface Part {
  readonly runs: readonly Partial<Run>[];
  readonly report: (results: Results) => Section;
}

/** Fills in the defaults. The fields always have the same order. */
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

/** Adds up a value of each item. */
export function sum<T>(items: readonly T[], value: (item: T, index: number) => number): number {
  return items.reduce((total, item, index) => total + value(item, index), 0);
}
