import { READ_LEVELS, type ReadLevel } from '../../base/pure/read-level.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { NamesOf } from './known-options.ts';
import type { SqlRequest } from './port.ts';
import { BOUND, LOG_INDEX, oneOf, type Rule, SIGNAL, TIMEOUT } from './rules.ts';

/**
 * How SQLite integers are returned. With `number`, they are numbers, except for those too large to
 * be exact (from 2^53), which are bigints. With `bigint`, all are bigints.
 */
export type Integers = 'number' | 'bigint';

/** Options that every call accepts. */
export interface CallOptions {
  /** Time limit for the call. Default: the value that the database was opened with. */
  readonly timeoutMs?: number;
  /** Cancels a read, or stops waiting for a write. The write may still be committed. */
  readonly signal?: AbortSignal;
  /** How integers are returned. Default: the value that the database was opened with. */
  readonly integers?: Integers;
  /**
   * When to acknowledge a write under chain replication. `tail` (default) waits for the commit.
   * `head` waits only until the first node of the chain has the write on disk. With `head`, reads
   * may not see an acknowledged write yet, and the write is lost if the first node fails before
   * forwarding it.
   */
  readonly acknowledge?: 'head' | 'tail';
}

/** Additional options for reads. */
export interface ReadOptions extends CallOptions {
  /** The read consistency level. Default: the value that the database was opened with. */
  readonly level?: ReadLevel;
  /** Waits until the node has applied this log index, such as the `index` of an earlier write. */
  readonly atLeastIndex?: number;
  /** With level `none`: fail if the node's last contact with a leader is older than this. */
  readonly maxStalenessMs?: number;
  /** With level `none`: the result may be at most this many committed log entries behind. */
  readonly maxLag?: number;
}

/** A read consistency level, or `auto` as in rqlite. `connect` and `open` treat it as `weak`. */
export type QueryLevel = ReadLevel | 'auto';

/** The options that a query accepts. */
export interface QueryOptions extends Omit<ReadOptions, 'level'> {
  /** The read consistency level. Default: the value that the database was opened with. */
  readonly level?: QueryLevel;
}

/** Default options for calls that do not override them. */
export interface Defaults {
  /** Time limit for a call. Default 30,000. */
  readonly timeoutMs: number;
  /** With `number`, the default, only integers from 2^53 on are returned as bigints. */
  readonly integers: Integers;
  /** The read consistency level. Default `weak`. See docs/reference/consistency.md. */
  readonly level: ReadLevel;
}

/** The defaults of a database that was opened without options. */
export const DEFAULTS: Defaults = { timeoutMs: 30_000, integers: 'number', level: 'weak' };

const QUERY_LEVELS: readonly string[] = [...READ_LEVELS, 'auto'];

/** The rules of the defaults that `open` and `connect` take. */
export const DEFAULT_OPTIONS: NamesOf<Defaults> = {
  timeoutMs: TIMEOUT,
  integers: oneOf(['number', 'bigint'], 'number'),
  level: levelRule(),
};

/** The rules of the options of a call. */
export const CALL_OPTIONS: NamesOf<QueryOptions> = {
  ...DEFAULT_OPTIONS,
  signal: SIGNAL,
  acknowledge: oneOf(['head', 'tail'], 'tail'),
  atLeastIndex: LOG_INDEX,
  maxStalenessMs: BOUND,
  maxLag: BOUND,
};

/** Returns the level at which a query runs. */
export function readLevelOf(level: QueryLevel): ReadLevel {
  return level === 'auto' ? 'weak' : level;
}

/** Builds the request that runs `statements` outside a transaction. */
export function sqlRequestOf(
  statements: readonly Statement[],
  options: QueryOptions,
  defaults: Defaults,
): SqlRequest {
  return {
    statements,
    isAtomic: false,
    timeoutMs: options.timeoutMs ?? defaults.timeoutMs,
    bigints: (options.integers ?? defaults.integers) === 'bigint',
    level: readLevelOf(options.level ?? defaults.level),
    atLeastIndex: options.atLeastIndex ?? 0,
    maxStalenessMs: options.maxStalenessMs ?? 0,
    maxLag: options.maxLag,
    acknowledge: options.acknowledge,
    signal: options.signal ?? null,
    transaction: null,
    mayStayOpen: false,
  };
}

/**
 * As in the HTTP API, the case of a level does not matter. An unknown level reads the latest data,
 * which satisfies whichever level was meant.
 */
function levelRule(): Rule {
  const rule = oneOf(QUERY_LEVELS, 'linearizable');
  return (value, caller, name) => {
    if (QUERY_LEVELS.includes(value as string)) return value;
    return rule(typeof value === 'string' ? value.toLowerCase() : value, caller, name);
  };
}
