/** The content of the catalog. docs/formats.md describes its tables. */

import type { GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Readings } from '../../base/pure/readings.ts';
import type { Header } from '../../database/state/header.ts';
import type { Layout } from '../../replication/chain/layout.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Index } from '../../replication/raft/entry.ts';
import {
  type DatabaseSettings,
  DEFAULT_SETTINGS,
  limitsOf,
} from '../../sqlite/request/database-settings.ts';
import { MAIN } from './names.ts';

/** The log indexes between these two were never used in this cluster; see `recovery.ts`. */
export type Jump = readonly [from: Index, to: Index];

/** The catalog's record of a database. */
export interface DatabaseRecord {
  /** The id of the database's replication group. Ids are never reused. */
  readonly id: GroupId;
  /** The database name, or null until the operation that makes the database has ended. */
  readonly name: string | null;
  /** The initial members of the replication group. Empty if one node creates the group alone. */
  readonly founders: readonly Member[];
  /** The node that is still writing the first copy, or null. Release 0.2 wrote '' to abort that. */
  readonly maker: Incarnation | null;
  /** The id of the database that this one is made to replace; null if none. */
  readonly replaces: GroupId | null;
  readonly settings: DatabaseSettings;
  /** The settings as they are stored: JSON, without the defaults. */
  readonly stored: string;
  /** When the last automatic `PRAGMA optimize` started, in Unix milliseconds; null if unknown. */
  readonly optimizedMs: number | null;
  /** When the last automatic vacuum started, in Unix milliseconds; null if unknown. */
  readonly vacuumedMs: number | null;
  /** The header that the database's log should have. */
  readonly header: Header;
  /** The revision of the newest header that the log is known to have. */
  readonly applied: number;
  /** The epoch that requests carry. It follows the header's when a rename ends. */
  readonly named: number;
  /** Tells this database from others that had its name. Loads keep it. 0 stands for any. */
  readonly generation: number;
  /** The first id of the groups that have held this database. */
  readonly lineage: GroupId;
  /** When the group was dropped or replaced, in Unix milliseconds; null if it was not. */
  readonly endedMs: number | null;
  /** The log index of the copy from which the group started, or 0. */
  readonly begins: Index;
  /** The log index at which a rename gave the database its present name, or 0. */
  readonly renamed: Index;
  /** Where `quorlite recover` has moved the end of its log. */
  readonly jumps: readonly Jump[];
}

/** The kinds of operation that take several steps. `restore` fills a name that is planned. */
export type OperationKind = 'fork' | 'load' | 'restore' | 'convert' | 'rename' | 'drop';

/** An operation that has not ended. */
export interface Operation {
  /** A random text, which the node that got the request has chosen. */
  readonly token: string;
  readonly kind: OperationKind;
  /** While `staging`, a node makes the new database. Once `decided`, the operation cannot fail. */
  readonly phase: 'staging' | 'decided';
  /** The database that loses its name, or null. */
  readonly old: GroupId | null;
  /** The database that is made, or null. */
  readonly made: GroupId | null;
  /** The name that the resulting database gets; null for a drop. */
  readonly name: string | null;
  /** Whether the operation ends without waiting for any header. */
  readonly isForced: boolean;
}

/** The active copy of the application that runs on the cluster. */
export interface ActiveCopy {
  /** Grows with each start of a copy. It is 0 if there has been none. */
  readonly term: number;
  /** The node that runs the copy, or null if it has ended or is lost. */
  readonly node: NodeId | null;
}

/** The whole catalog at one point in time. */
export interface Catalog {
  /** Sorted by name. */
  readonly databases: ReadonlyMap<GroupId, DatabaseRecord>;
  /** The groups that were dropped or replaced, and whose history may still be kept. */
  readonly retired: ReadonlyMap<GroupId, DatabaseRecord>;
  /** The highest database id assigned so far. */
  readonly newestId: number;
  /** Whether the catalog has operations and headers, which release 0.2 does not know. */
  readonly isUpgraded: boolean;
  /** The `RELEASE_FORMAT` that all members have reached. Nodes with a lower one are refused. */
  readonly format: number;
  readonly operations: readonly Operation[];
  /** The names that the restore of the cluster has yet to fill. */
  readonly planned: ReadonlySet<string>;
  /** The readings of the nodes whose time has jumped, by incarnation. */
  readonly clocks: Readonly<Record<Incarnation, Readings>>;
  /** The nodes on which no database is created any more. */
  readonly departures: ReadonlySet<Incarnation>;
  /** Each user's JSON document, by name. */
  readonly users: ReadonlyMap<string, string>;
  readonly layouts: ReadonlyMap<GroupId, Layout>;
  readonly active: ActiveCopy;
}

/** A row, by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** The query that reads each table. */
export const QUERIES = {
  databases: 'SELECT * FROM databases ORDER BY name',
  sqlite_sequence: "SELECT seq FROM sqlite_sequence WHERE name = 'databases'",
  operations: "SELECT * FROM operations WHERE phase IN ('planned', 'staging', 'decided')",
  // Its rows are read when they are needed.
  names: 'SELECT 1 WHERE 0',
  clocks: 'SELECT incarnation, readings FROM clocks',
  retired: 'SELECT * FROM retired',
  departures: 'SELECT incarnation FROM departures',
  users: 'SELECT name, document FROM users',
  upgrades: 'SELECT max(format) AS format FROM upgrades',
  chains: 'SELECT id, layout FROM chains',
  active_copy: 'SELECT term, node FROM active_copy',
  fenced: 'SELECT lineage FROM fenced',
} as const;

/** Release 0.3 added operations, and noted no format. */
const UPGRADED_FORMAT = 3;

/** The rows that `QUERIES` returned, for the tables that exist. */
export type Tables = Partial<Record<keyof typeof QUERIES, readonly Row[]>>;

/** Interprets the rows of the catalog. Without tables, only `main` exists, with `settings`. */
export function catalogOf(tables: Tables, settings: string = '{}'): Catalog {
  const { databases = [{ id: 1, name: MAIN, settings }], operations, departures = [] } = tables;
  const isUpgraded = operations !== undefined;
  const isPlanned = ({ phase }: Row): boolean => phase === 'planned';
  const active = (tables.active_copy?.[0] ?? { term: 0, node: null }) as unknown as ActiveCopy;
  const fenced = new Set(tables.fenced?.map((row) => Number(row['lineage'])));
  const records = databases
    .map((row) => recordOf(row, isUpgraded))
    .map((record) => (fenced.has(record.lineage) ? withWriter(record, active.term) : record));
  return {
    databases: new Map(records.map((record) => [record.id, record])),
    retired: new Map(tables.retired?.map((row) => [Number(row['id']), recordOf(row, true)])),
    newestId: Number(tables.sqlite_sequence?.[0]?.['seq'] ?? 1),
    isUpgraded,
    format: Number(tables.upgrades?.[0]?.['format'] ?? (isUpgraded ? UPGRADED_FORMAT : 0)),
    operations: (operations ?? []).filter((row) => !isPlanned(row)).map(operationOf),
    planned: new Set(operations?.filter(isPlanned).map((row) => String(row['name']))),
    clocks: Object.fromEntries(
      (tables.clocks ?? []).map((row) => [
        String(row['incarnation']),
        JSON.parse(String(row['readings'])) as Readings,
      ]),
    ),
    departures: new Set(departures.map((row) => String(row['incarnation']))),
    users: new Map(tables.users?.map((row) => [String(row['name']), String(row['document'])])),
    layouts: new Map(
      tables.chains?.map((row) => [Number(row['id']), JSON.parse(String(row['layout'])) as Layout]),
    ),
    active,
  };
}

function withWriter(record: DatabaseRecord, writer: number): DatabaseRecord {
  return { ...record, header: { ...record.header, writer } };
}

/** A row of `databases`. An older catalog lacks the later columns. */
interface DatabaseRow {
  readonly id: number;
  readonly name: string | null;
  readonly founders?: string;
  readonly maker?: string | null;
  readonly replaces?: number | null;
  readonly settings?: string;
  readonly optimized?: number;
  readonly vacuumed?: number;
  readonly revision?: number;
  readonly applied?: number;
  readonly epoch?: number;
  readonly named?: number;
  readonly sealed?: number;
  readonly generation?: number | null;
  readonly begins?: number;
  readonly renamed?: number;
  readonly ended?: number;
  readonly jumps?: string;
}

/** Interprets a row of the table `databases`. */
export function recordOf(given: Row, isUpgraded: boolean): DatabaseRecord {
  const row = given as unknown as DatabaseRow;
  const { id, name, settings: stored = '{}', revision = 0, epoch = 0 } = row;
  // Do not validate the settings: a newer quorlite may have stored some that are unknown here.
  const settings = settingsOf(JSON.parse(stored) as Partial<DatabaseSettings>);
  return {
    id,
    name,
    founders: JSON.parse(row.founders ?? '[]') as Member[],
    maker: row.maker ?? null,
    replaces: row.replaces ?? null,
    settings,
    stored,
    optimizedMs: row.optimized ?? null,
    vacuumedMs: row.vacuumed ?? null,
    header: { revision, epoch, isSealed: row.sealed === 1, limits: limitsOf(settings) },
    applied: row.applied ?? 0,
    named: row.named ?? 0,
    // No other database can take the name `main`, and release 0.2 cannot read a generation.
    generation: name === MAIN || !isUpgraded ? 0 : (row.generation ?? id),
    lineage: row.generation ?? id,
    endedMs: row.ended ?? null,
    begins: row.begins ?? 0,
    renamed: row.named === epoch ? (row.renamed ?? 0) : 0,
    jumps: row.jumps === undefined ? [] : (JSON.parse(row.jumps) as Jump[]),
  };
}

function operationOf({ token, kind, phase, old, made, name, forced }: Row): Operation {
  return { token, kind, phase, old, made, name, isForced: forced === 1 } as Operation;
}

/** Whether the database's log has the header that the catalog asks for. */
export function isAligned({ applied, header }: DatabaseRecord): boolean {
  return applied === header.revision;
}

/**
 * Fills in the default settings. If any sinks (destinations for changed rows) are configured, also
 * turns on `changes`, the setting that records changed rows.
 */
export function settingsOf(given: Partial<DatabaseSettings>): DatabaseSettings {
  const settings = { ...DEFAULT_SETTINGS, ...given };
  const changes = settings.changes || Object.keys(settings.sinks).length > 0;
  return { ...settings, changes };
}
