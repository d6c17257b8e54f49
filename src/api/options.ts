import type { ReadLevel } from '../base/read-level.ts';
import type { Statement } from '../command/command.ts';
import type { Question } from './port.ts';

/** How integers come back: as numbers, and as bigints beyond 2^53; or always as bigints. */
export type Integers = 'number' | 'bigint';

/** What every call can be given. */
export interface CallOptions {
  /** How long it may take. Default: that of the database. */
  readonly timeoutMs?: number;
  /** Ends a read, or the wait for a write, which may happen nevertheless. */
  readonly signal?: AbortSignal;
  /** Default: that of the database. */
  readonly integers?: Integers;
  /**
   * `head`: a write to a chain returns once it is on the head's disk. It is lost if the head fails
   * at that moment, and reads may not see it yet. Default: `tail`, after the commit.
   */
  readonly acknowledge?: 'head' | 'tail';
}

/** What a read can be given besides. */
export interface ReadOptions extends CallOptions {
  /** Default: that of the database. */
  readonly level?: ReadLevel;
  /** Waits until the answer is as new as this entry of the log: `index` of a write, on any node. */
  readonly atLeastIndex?: number;
  /** With level `none`: refuse when the node heard from a leader longer ago than this. */
  readonly maxStalenessMs?: number;
  /** With level `none`: the answer lacks at most this many committed entries of the log. */
  readonly maxLag?: number;
}

/** What holds for every call that says nothing else. */
export interface Defaults {
  readonly timeoutMs: number;
  readonly integers: Integers;
  readonly level: ReadLevel;
}

/** Those of a database that was opened without any. */
export const DEFAULTS: Defaults = { timeoutMs: 30_000, integers: 'number', level: 'weak' };

/** The complete request for `statements`, outside of transactions. */
export function questionOf(
  statements: readonly Statement[],
  options: ReadOptions,
  defaults: Defaults,
): Question {
  return {
    statements,
    isAtomic: false,
    timeoutMs: options.timeoutMs ?? defaults.timeoutMs,
    bigints: (options.integers ?? defaults.integers) === 'bigint',
    level: options.level ?? defaults.level,
    atLeastIndex: options.atLeastIndex ?? 0,
    maxStalenessMs: options.maxStalenessMs ?? 0,
    maxLag: options.maxLag,
    acknowledge: options.acknowledge,
    signal: options.signal ?? null,
    transaction: null,
    mayStayOpen: false,
  };
}
