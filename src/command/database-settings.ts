import { type ChainPolicy, checkPolicy, type Protocol } from '../base/chain-policy.ts';
import { QuorliteError } from '../base/errors.ts';
import { checkSinks, type SinkSettings } from './sink-settings.ts';

/** What holds for one database, on whichever node it is used. */
export interface DatabaseSettings {
  /** How it is replicated. */
  readonly protocol: Protocol;
  /** For the protocol `chain`: which nodes it should have. */
  readonly chain: Partial<ChainPolicy>;
  /** It does not grow beyond so many bytes; 0: no limit. */
  readonly maxBytes: number;
  /** Limit of one statement; 0: that of the node. */
  readonly statementTimeoutMs: number;
  /** How often SQLite renews its statistics, while nobody writes; 0: never. */
  readonly optimizeIntervalMs: number;
  /** How often unused space is removed, while nobody writes; 0: never. */
  readonly vacuumIntervalMs: number;
  /** Which rows are changed is kept, for those who follow the database. */
  readonly changes: boolean;
  /** About how many bytes of changes are kept. */
  readonly changesMaxBytes: number;
  /** How long they are kept. */
  readonly changesMaxAgeMs: number;
  /** For a shard of sidecars: the node that leads it whenever it can; empty: they choose. */
  readonly shardLeader: string;
  /** Who gets the changes, by name; what is not said of one is that of `DEFAULT_SINK`. */
  readonly sinks: Readonly<Record<string, Partial<SinkSettings>>>;
}

/** Those that every request keeps to. */
export type DatabaseLimits = Omit<
  DatabaseSettings,
  'optimizeIntervalMs' | 'vacuumIntervalMs' | 'shardLeader' | 'sinks' | 'protocol' | 'chain'
>;

const DAY_MS = 86_400_000;

/** Of a database for which nobody has changed them. */
export const DEFAULT_SETTINGS: DatabaseSettings = {
  maxBytes: 0,
  statementTimeoutMs: 0,
  optimizeIntervalMs: DAY_MS,
  vacuumIntervalMs: 0,
  changes: false,
  changesMaxBytes: 1_073_741_824,
  changesMaxAgeMs: DAY_MS,
  shardLeader: '',
  sinks: {},
  protocol: 'raft',
  chain: {},
};

/** The smallest value besides 0, and the largest one. */
const RANGES: Readonly<
  Record<
    Exclude<keyof DatabaseSettings, 'changes' | 'shardLeader' | 'sinks' | 'protocol' | 'chain'>,
    readonly [number, number]
  >
> = {
  maxBytes: [65_536, Number.MAX_SAFE_INTEGER],
  statementTimeoutMs: [10, DAY_MS],
  optimizeIntervalMs: [1000, 1000 * DAY_MS],
  vacuumIntervalMs: [1000, 1000 * DAY_MS],
  changesMaxBytes: [65_536, Number.MAX_SAFE_INTEGER],
  changesMaxAgeMs: [1000, 1000 * DAY_MS],
};

/**
 * Some settings that a client sent.
 *
 * @throws {QuorliteError} `invalid-request` when there is no such setting, or it cannot be so
 *
 * @example
 * checkSettings({ maxBytes: 1_000_000_000 });
 */
export function checkSettings(given: unknown): Partial<DatabaseSettings> {
  const names = Object.keys(DEFAULT_SETTINGS).join(', ');
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw refusal(`a JSON object is needed, with some of ${names}`);
  for (const [name, value] of Object.entries(given)) {
    if (name === 'sinks') {
      checkSinks(value);
      continue;
    }
    if (name === 'chain') {
      checkPolicy(value);
      continue;
    }
    if (name === 'protocol') {
      if (value !== 'raft' && value !== 'chain') throw refusal('protocol is "raft" or "chain"');
      continue;
    }
    if (name === 'changes') {
      if (typeof value !== 'boolean') throw refusal('changes is true or false');
      continue;
    }
    if (name === 'shardLeader') {
      if (typeof value !== 'string' || value.length > 255)
        throw refusal('shardLeader is the id of a node');
      continue;
    }
    const range = Object.hasOwn(RANGES, name) ? RANGES[name as keyof typeof RANGES] : undefined;
    if (range === undefined) throw refusal(`there is no "${name}"; there are ${names}`);
    const [min, max] = range;
    const isInside = Number.isInteger(value) && value >= min && value <= max;
    if (!isInside && value !== 0)
      throw refusal(`${name} is 0, or an integer from ${min} to ${max}`);
  }
  return given;
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot change the settings: ${reason}`);
}
