import { type ChainPolicy, checkPolicy, type Protocol } from '../../base/pure/chain-policy.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { mergePatch } from '../../base/pure/merge-patch.ts';
import { checkSinks, checkWholeSink, type SinkSettings } from './sink-settings.ts';
import type { SettingName, SettingValues } from './volume-settings.ts';

/** The settings of one database. They apply on every node. */
export interface DatabaseSettings {
  /** The replication protocol. */
  readonly protocol: Protocol;
  /** How the nodes of the chain are chosen. Used only if `protocol` is `chain`. */
  readonly chain: Partial<ChainPolicy>;
  /** On how many nodes the database is kept: 3 or 5. With 0, it is on all of them. */
  readonly copies: number;
  /** Maximum size of the database. 0, or a value above 64 GiB, means 64 GiB. */
  readonly maxBytes: number;
  /** Time limit for one statement. 0 uses the node's limit. */
  readonly statementTimeoutMs: number;
  /**
   * How often SQLite's query planner statistics are updated; 0 means never. The update runs only
   * when no write is running.
   */
  readonly optimizeIntervalMs: number;
  /**
   * How often free space in the database file is reclaimed; 0 means never. This runs only when no
   * write is running.
   */
  readonly vacuumIntervalMs: number;
  /**
   * Stores `PRAGMA foreign_keys` in the database. Lists of settings leave it out, because a PRAGMA
   * can change it too.
   */
  readonly foreignKeys?: boolean;
  /**
   * With false, a name in double quotes that matches no column is an error. By default it is a
   * string. Loads and the stored schema may always have such strings.
   */
  readonly doubleQuotedStrings?: boolean;
  /**
   * With false, no signed token opens the database. A fork or restore sets that if it takes the
   * content of an earlier database of the same name, which may have been another tenant's.
   */
  readonly signedTokens?: boolean;
  /** Whether row changes are recorded for subscribers (change capture). */
  readonly changes: boolean;
  /** Approximate size limit of the change history. 0 means no limit. */
  readonly changesMaxBytes: number;
  /** How long recorded changes are retained. 0 means no limit. */
  readonly changesMaxAgeMs: number;
  /**
   * How far back the database can be restored. 0 keeps no history. A new database gets 24 hours.
   * Deleted data stays on the nodes' disks for this long.
   */
  readonly historyMs: number;
  /**
   * The id of the preferred leader node, or empty for no preference. Used only in sidecar mode,
   * where each database replicates one shard of the rows in an application's own SQLite file.
   */
  readonly shardLeader: string;
  /**
   * External systems that receive this database's row changes, keyed by sink name. Omitted fields
   * take their values from `DEFAULT_SINK`.
   */
  readonly sinks: Readonly<Record<string, Partial<SinkSettings>>>;
  /**
   * The volume to which the database belongs: `NAME` for its names and bytes, and `NAME/TOKEN` for
   * one of its SQLite files. Clients cannot set it.
   */
  readonly volume?: string;
  /** The log index at which the volume itself has loaded the database. Clients cannot set it. */
  readonly volumeLoad?: number;
  /** In a copy of a volume's database, the `volume` of that. The copy has the same protection. */
  readonly copyOf?: string;
  /**
   * For `quorlite-volume-NAME`: whether all users of a machine reach the volume while the cluster
   * has no users. A new volume has false. One of release 0.5 lacks the setting, and is open.
   */
  readonly localUsers?: boolean;
  /**
   * For `quorlite-volume-NAME`: marks a volume that nodes mount on request. Without it, the volume
   * belongs to the application of `quorlite run`. Only the commands for volumes set it.
   */
  readonly attached?: AttachedSettings;
  /** For `quorlite-volume-NAME`: the limit on the size of all files. `volume set` changes it. */
  readonly volumeMaxBytes?: number;
  /**
   * For `quorlite-volume-NAME` without `attached`: the durability on each node whose `run` has no
   * `--durability`. Release 0.8 ignores it, and so is strict there. `volume set` changes it.
   */
  readonly volumeDurability?: 'fsync';
}

type StoredValues = {
  readonly [Name in Exclude<SettingName, 'maxBytes'>]?: NonNullable<SettingValues[Name]>;
};

/** What an attached volume stores in place of the options of `quorlite run`. */
export interface AttachedSettings extends StoredValues {
  /** Set until the volume has all its first files. */
  readonly unfinished?: true;
  readonly claim?: StoredClaim;
  readonly fork?: StoredFork;
}

/** Where the first files of a volume came from. Earlier releases keep it, and ignore it. */
export interface StoredFork {
  readonly volume: string;
  /** That of the original's metadata, which tells it from other volumes with its name. */
  readonly lineage: number;
  /** The time of the copied state, and whether that came from the history. */
  readonly clockMs: number;
  readonly isPast: boolean;
  /** See `FilesDigest`. */
  readonly names: string;
  readonly contents: string;
}

/** The PersistentVolumeClaim of a volume, and what it takes to write its PersistentVolume again. */
export interface StoredClaim {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly storageClass: string;
  readonly accessModes: readonly string[];
  readonly reclaimPolicy: string;
  /** When the claim was created, in RFC 3339. */
  readonly createdAt: string;
  /** The name of the PersistentVolume. */
  readonly persistentVolume: string;
  readonly capacityBytes: number;
  readonly isReadOnly: boolean;
  readonly mountOptions: readonly string[];
  /** Whether the claim belongs to one pod, and ends with it. */
  readonly isEphemeral: boolean;
  /** The settings that annotations have given. Each is reset when its annotation is removed. */
  readonly annotated: readonly string[];
  /** `unused`: no pod has mounted the volume. `released`: it is retained after its claim. */
  readonly state: 'unused' | 'used' | 'released';
}

/** The settings that affect how each request is executed. */
export type DatabaseLimits = Pick<
  DatabaseSettings,
  'changes' | 'maxBytes' | 'statementTimeoutMs' | 'changesMaxBytes' | 'changesMaxAgeMs'
>;

/** Returns the settings that affect requests, and no other field. */
export function limitsOf(settings: DatabaseLimits): DatabaseLimits {
  const { changes, maxBytes, statementTimeoutMs, changesMaxBytes, changesMaxAgeMs } = settings;
  return { changes, maxBytes, statementTimeoutMs, changesMaxBytes, changesMaxAgeMs };
}

const DAY_MS = 86_400_000;

/** The default settings of a database. */
export const DEFAULT_SETTINGS: DatabaseSettings = {
  maxBytes: 0,
  statementTimeoutMs: 0,
  optimizeIntervalMs: DAY_MS,
  vacuumIntervalMs: 0,
  changes: false,
  changesMaxBytes: 1_073_741_824,
  changesMaxAgeMs: DAY_MS,
  historyMs: 0,
  shardLeader: '',
  sinks: {},
  protocol: 'raft',
  chain: {},
  copies: 0,
};

/** What a new database stores. Those of earlier releases lack it, and so keep no history. */
export const NEW_SETTINGS: Partial<DatabaseSettings> = { historyMs: DAY_MS };

/** The values of the setting `copies`. An even number would tolerate no more losses. */
export const COPIES: readonly number[] = [0, 3, 5];

/** The settings that are true or false, and have no default. */
const OPTIONAL_FLAGS: readonly string[] = [
  'foreignKeys',
  'doubleQuotedStrings',
  'signedTokens',
  'localUsers',
];

/** The minimum and maximum of each numeric setting. 0 is always allowed as well. */
const RANGES: Readonly<
  Record<
    Exclude<
      keyof DatabaseSettings,
      | 'changes'
      | 'shardLeader'
      | 'sinks'
      | 'protocol'
      | 'chain'
      | 'copies'
      | 'foreignKeys'
      | 'doubleQuotedStrings'
      | 'signedTokens'
      | 'volume'
      | 'volumeLoad'
      | 'copyOf'
      | 'localUsers'
      | 'attached'
      | 'volumeMaxBytes'
      | 'volumeDurability'
    >,
    readonly [number, number]
  >
> = {
  maxBytes: [65_536, Number.MAX_SAFE_INTEGER],
  statementTimeoutMs: [10, DAY_MS],
  optimizeIntervalMs: [1000, 1000 * DAY_MS],
  vacuumIntervalMs: [1000, 1000 * DAY_MS],
  changesMaxBytes: [65_536, Number.MAX_SAFE_INTEGER],
  changesMaxAgeMs: [1000, 1000 * DAY_MS],
  historyMs: [1000, 1000 * DAY_MS],
};

/**
 * Validates and returns settings that a client sent.
 *
 * @throws {QuorliteError} `invalid-request` if a setting is unknown or its value is invalid
 *
 * @example
 * checkSettings({ maxBytes: 1_000_000_000 });
 */
export function checkSettings(given: unknown): Partial<DatabaseSettings> {
  const names = [...Object.keys(DEFAULT_SETTINGS), ...OPTIONAL_FLAGS].join(', ');
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw refusal(`expected a JSON object with any of these fields: ${names}`);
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
      if (value !== 'raft' && value !== 'chain')
        throw refusal('protocol must be "raft" or "chain"');
      continue;
    }
    if (name === 'changes' || OPTIONAL_FLAGS.includes(name)) {
      if (typeof value !== 'boolean') throw refusal(`the "${name}" setting must be true or false`);
      continue;
    }
    if (name === 'copies') {
      if (!COPIES.includes(value as number))
        throw refusal('copies must be 3, 5, or 0 for all nodes');
      continue;
    }
    if (name === 'shardLeader') {
      if (typeof value !== 'string' || value.length > 255)
        throw refusal('shardLeader must be a node id');
      continue;
    }
    const range = Object.hasOwn(RANGES, name) ? RANGES[name as keyof typeof RANGES] : undefined;
    if (range === undefined) throw refusal(`unknown setting "${name}"; use ${names}`);
    const [min, max] = range;
    const isInside = Number.isInteger(value) && value >= min && value <= max;
    if (!isInside && value !== 0)
      throw refusal(`${name} must be 0 or an integer from ${min} to ${max}`);
  }
  return given;
}

/**
 * Applies a patch that `checkSettings` has accepted, and checks the result.
 *
 * @throws {QuorliteError} `invalid-request` if a sink in the patch is incomplete
 */
export function mergeSettings(
  stored: unknown,
  patch: Partial<DatabaseSettings>,
): Partial<DatabaseSettings> {
  const merged = mergePatch(stored, patch) as Partial<DatabaseSettings>;
  for (const [name, sink] of Object.entries(merged.sinks ?? {}))
    if (Object.hasOwn(patch.sinks ?? {}, name)) checkWholeSink(name, sink);
  return merged;
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot change the settings: ${reason}`);
}

/** Returns the volume whose folder a database has, or null. */
export function metadataVolumeOf({ volume }: Pick<DatabaseSettings, 'volume'>): string | null {
  return volume === undefined || volume.includes('/') ? null : volume;
}
