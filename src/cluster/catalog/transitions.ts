/**
 * Every change of the list of databases, each as one transaction. A transition checks its own
 * conditions, so it does no harm if it is repeated, delayed, or based on an outdated catalog.
 */

import { encodeError } from '../../base/pure/error-table.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, Incarnation } from '../../base/pure/ids.ts';
import type { Revision } from '../../database/requests/headers.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { SinkPosition } from '../local/registry.ts';
import type { Change } from './ask.ts';
import { NAMES, NOW } from './name-rows.ts';
import { MAIN } from './names.ts';
import type { Site } from './placement/placement.ts';
import { placeNew } from './placement/transitions.ts';
import type { DatabaseRecord, Operation, OperationKind } from './records.ts';
import { holdsMetadata, type MetadataHolder } from './tenures.ts';

/** Returns the statements that the first change needs. `main` gets `stored` as its settings. */
export function schemaOf(stored: string): Change[] {
  const sql = `INSERT INTO databases(id, name, settings) SELECT 1, '${MAIN}', ?
    WHERE NOT EXISTS (SELECT 1 FROM databases)`;
  return [...TABLES, [sql, stored], [RETIRED], ...NAMES];
}

/** The tables of release 0.2. */
const TABLES: readonly Change[] = [
  [
    `CREATE TABLE IF NOT EXISTS databases (
     id INTEGER PRIMARY KEY AUTOINCREMENT,
     name TEXT UNIQUE,
     founders TEXT NOT NULL DEFAULT '[]',
     maker TEXT,
     replaces INTEGER,
     settings TEXT NOT NULL DEFAULT '{}',
     optimized INTEGER NOT NULL DEFAULT (unixepoch() * 1000),
     vacuumed INTEGER NOT NULL DEFAULT (unixepoch() * 1000)
   ) STRICT`,
  ],
  ['CREATE TABLE IF NOT EXISTS departures (id INTEGER PRIMARY KEY, incarnation TEXT NOT NULL)'],
];

/** Adds operations and headers. It fails, and changes nothing, if that was done before. */
export const UPGRADE: readonly Change[] = [
  [
    `CREATE TABLE operations (
     id INTEGER PRIMARY KEY,
     token TEXT NOT NULL UNIQUE,
     kind TEXT NOT NULL,
     phase TEXT NOT NULL,
     old INTEGER,
     made INTEGER,
     name TEXT,
     forced INTEGER NOT NULL DEFAULT 0
   ) STRICT`,
  ],
  ['CREATE INDEX operations_by_phase ON operations (phase)'],
  ...['revision', 'applied', 'epoch', 'named', 'sealed', 'begins', 'renamed'].map(
    (column): Change => [`ALTER TABLE databases ADD COLUMN ${column} INTEGER NOT NULL DEFAULT 0`],
  ),
  ['ALTER TABLE databases ADD COLUMN generation INTEGER'],
];

/** Notes that every member has `format`, so that nodes of older releases are refused. */
export function noteFormat(format: number): Change[] {
  return [
    ['CREATE TABLE IF NOT EXISTS upgrades (format INTEGER PRIMARY KEY)'],
    ['INSERT OR IGNORE INTO upgrades VALUES (?)', BigInt(format)],
  ];
}

/** How many ended operations, and how many departed nodes, stay listed for delayed requests. */
const KEPT_MAX = 1000;

/** The databases that were dropped or replaced. A row stays for its window, or at least an hour. */
const RETIRED = `CREATE TABLE IF NOT EXISTS retired (
  id INTEGER PRIMARY KEY,
  name TEXT,
  settings TEXT NOT NULL,
  revision INTEGER NOT NULL,
  begins INTEGER NOT NULL,
  generation INTEGER,
  ended INTEGER NOT NULL
) STRICT`;

const ACTIVE = "phase IN ('staging', 'decided')";

/** The condition that no database has the name, and that none is about to get it. */
function isFree(name: string, phases = "'planned', 'decided'"): string {
  return `NOT EXISTS (SELECT 1 FROM databases AS d WHERE d.name = ${name}) AND
    NOT EXISTS (SELECT 1 FROM operations AS o WHERE o.phase IN (${phases}) AND o.name = ${name})`;
}

/**
 * The settings of the database `id`, for a copy. Only a successor keeps the sinks and the volume.
 */
function settingsLike(id: string, isSuccessor: boolean): string {
  const ofVolume =
    "'$.volume', '$.localUsers', '$.attached', '$.volumeMaxBytes', '$.volumeDurability'";
  const ofOriginal = isSuccessor ? '' : `, '$.sinks', ${ofVolume}`;
  const left = `'$.chain.restartEpoch', '$.volumeLoad'${ofOriginal}`;
  // A sink without a position gets one in the old database, and so reports what it has missed.
  const unstarted = `SELECT json_group_object(key, json_object('position', '1'))
    FROM json_each(settings, '$.sinks') WHERE ifnull(value ->> 'position', '') IN ('', '0')`;
  const placed = `json_patch(settings, json_object('sinks', json((${unstarted}))))`;
  return `ifnull((SELECT json_remove(${placed}, ${left}) FROM databases WHERE id = ${id}), '{}')`;
}

function integer(value: number | null): bigint | null {
  return value === null ? null : BigInt(value);
}

interface EmptyDatabase {
  readonly like: GroupId | null;
  readonly settings: object;
  readonly site: Site | null;
  /** If given, the database is created only while that tenure has its metadata. */
  readonly holder?: MetadataHolder | undefined;
}

/** Creates an empty database, and returns its row. Founders that are leaving are left out. */
export function create(
  name: string,
  founders: readonly Member[],
  { like, settings, site, holder }: EmptyDatabase,
): Change[] {
  const isHeld = holder === undefined ? 'true' : holdsMetadata(holder);
  const isAllowed = `${isFree('?1')} AND ${isHeld}`;
  const staying = `(SELECT iif(count(*) = 0, ?2, json_group_array(json(value))) FROM json_each(?2)
    WHERE value ->> 'incarnation' NOT IN (SELECT incarnation FROM departures))`;
  const sql = `INSERT INTO databases(name, founders, settings)
    SELECT ?1, ${staying}, json_patch(${settingsLike('?3', false)}, ?4) WHERE ${isAllowed}
    ${site === null ? 'RETURNING *' : ''}`;
  const insert: Change = [
    sql,
    name,
    JSON.stringify(founders),
    integer(like),
    JSON.stringify(settings),
  ];
  if (site === null) return [insert];
  const made = 'SELECT * FROM databases WHERE id = last_insert_rowid() AND changes() = 1';
  return [...placeNew(site, insert), [made]];
}

/** Patches the settings of `record` if they are still the same, and returns its new row. */
export function configure(record: DatabaseRecord, patch: object, isInHeader: boolean): Change[] {
  const set = `settings = json_patch(settings, ?4)${isInHeader ? ', revision = revision + 1' : ''}`;
  const isSame = 'id = ?1 AND name = ?2 AND settings = ?3';
  const values = [BigInt(record.id), record.name, record.stored, JSON.stringify(patch)];
  const successor = `replaces IN (SELECT id FROM databases WHERE ${isSame})`;
  // The history of a database includes the groups that it has replaced.
  const earlier = `UPDATE retired
    SET settings = json_patch(settings, json_object('historyMs', ?4 ->> 'historyMs'))
    WHERE ifnull(generation, id) = ?5 AND EXISTS (SELECT 1 FROM databases WHERE ${isSame})`;
  // A moment of a volume needs all its databases, so none gets a shorter window than the
  // metadata's.
  const ofFiles = (table: string): Change => [
    `UPDATE ${table} SET settings = json_set(settings, '$.historyMs', ?4 ->> 'historyMs')
     WHERE instr(settings ->> 'volume', (?3 ->> 'volume') || '/') = 1
     AND ifnull(settings ->> 'historyMs', 0) < ?4 ->> 'historyMs'
     AND EXISTS (SELECT 1 FROM databases WHERE ${isSame})`,
    ...values,
  ];
  const window: Change[] = [[earlier, ...values, BigInt(record.lineage)]];
  if (record.settings.volume !== undefined) window.push(ofFiles('databases'), ofFiles('retired'));
  return [
    ...('historyMs' in patch ? window : []),
    [`UPDATE databases SET ${set} WHERE ${successor}`, ...values],
    [`UPDATE databases SET ${set} WHERE ${isSame} RETURNING *`, ...values],
  ];
}

/** Saves the position of a sink, unless the sink has changed. */
export function saveSinkPosition({ id, name, url, from, to }: SinkPosition): Change[] {
  const sql = `UPDATE databases SET settings = json_set(settings, ?2 || '.position', ?5)
    WHERE id = ?1 AND settings ->> (?2 || '.url') = ?3 AND
    ifnull(settings ->> (?2 || '.position'), '') IN (SELECT value FROM json_each(?4))`;
  return [[sql, BigInt(id), `$.sinks."${name}"`, url, JSON.stringify(from), to]];
}

/** The beginning of an operation. */
export interface Beginning {
  readonly token: string;
  readonly kind: OperationKind;
  readonly old: DatabaseRecord | null;
  readonly name: string | null;
  readonly isForced: boolean;
  /** The dropped group whose database the operation brings back. */
  readonly revived?: DatabaseRecord | undefined;
  /** A group that must exist and have no seal: the metadata for which a tenure drops a database. */
  readonly metadata?: GroupId;
  /** The node that makes the new database, the source of its settings, and a patch of them. */
  readonly copy: {
    maker: Incarnation;
    like: GroupId | null;
    patch: object;
    site: Site | null;
  } | null;
}

/**
 * Begins an operation, unless another one uses its database or its name. Returns the row of the new
 * database, or any row if there is none. A rename and a drop are decided at once.
 */
export function begin(beginning: Beginning): Change[] {
  const { token, kind, old, name, isForced, revived, metadata = null, copy } = beginning;
  // A lineage has only one last group.
  const isLast = `(?8 IS NULL OR EXISTS (SELECT 1 FROM retired WHERE id = ?8) AND
    NOT EXISTS (SELECT 1 FROM databases WHERE generation = ?9) AND
    NOT EXISTS (SELECT 1 FROM retired WHERE id > ?8 AND generation = ?9))`;
  const isIdle = `(?4 IS NULL OR EXISTS (SELECT 1 FROM databases WHERE id = ?4 AND name = ?7)
    AND NOT EXISTS (SELECT 1 FROM operations WHERE ${ACTIVE} AND old = ?4))`;
  const insert = `INSERT INTO operations(token, kind, phase, old, name, forced)
    SELECT ?1, ?2, ?3, ?4, ?5, ?6 WHERE ${isIdle} AND ${isLast} AND
    (?10 IS NULL OR EXISTS (SELECT 1 FROM databases WHERE id = ?10 AND NOT sealed)) AND
    (?2 <> 'rename' OR ${isFree('?5')})`;
  const phase = copy === null ? 'decided' : 'staging';
  const values = [integer(old?.id ?? null), name, BigInt(isForced), old?.name ?? null];
  const lineage = integer((old ?? revived)?.lineage ?? null);
  const changes: Change[] = [
    [
      `DELETE FROM operations WHERE phase IN ('done', 'failed')
       AND id <= ${newest('operations')} - ${KEPT_MAX}`,
    ],
    [
      insert,
      token,
      kind,
      phase,
      ...values,
      integer(revived?.id ?? null),
      lineage,
      integer(metadata),
    ],
  ];
  const own = 'FROM operations WHERE token = ?1';
  // A conversion copies the database, so it must stop changing first.
  const mark = kind === 'rename' ? 'epoch = revision + 1' : 'sealed = 1';
  const fence = `UPDATE databases SET ${mark}, revision = revision + 1
    WHERE id = (SELECT old ${own})`;
  if (copy === null || kind === 'convert') changes.push([fence, token]);
  if (copy === null) return [...changes, [`SELECT id ${own}`, token]];
  const make = `INSERT INTO databases(maker, replaces, settings, revision, generation)
    SELECT ?2, old, json_patch(${settingsLike('?3', old !== null)}, ?4), 1, ?5 ${own}`;
  const row: Change = [
    make,
    token,
    copy.maker,
    integer(copy.like),
    JSON.stringify(copy.patch),
    lineage,
  ];
  return [
    ...changes,
    ...(copy.site === null ? [row] : placeNew(copy.site, row)),
    ['UPDATE operations SET made = last_insert_rowid() WHERE token = ?1', token],
    [`SELECT * FROM databases WHERE id = (SELECT made ${own})`, token],
  ];
}

/** Makes the database that an operation will replace reject requests. An abort undoes that. */
export function seal(token: string): Change[] {
  const sql = `UPDATE databases SET revision = revision + 1, sealed = 1
    WHERE id = (SELECT old FROM operations WHERE token = ?1 AND phase = 'staging')`;
  return [[sql, token]];
}

/**
 * Decides an operation whose copy is ready, unless its name is in use. Only a restore can take a
 * planned name. Returns its phase.
 */
export function decide(token: string, begins: Index): Change[] {
  const own = "FROM operations WHERE token = ?1 AND phase = 'decided'";
  return [
    [
      `UPDATE operations SET phase = 'decided' WHERE token = ?1 AND phase = 'staging'
       AND made IN (SELECT id FROM databases)
       AND (kind = 'restore') = (name IN (SELECT name FROM operations WHERE phase = 'planned'))
       AND (old IS NOT NULL OR ${isFree('operations.name', "'decided'")})`,
      token,
    ],
    [
      `UPDATE databases SET sealed = 1, revision = revision + 1
       WHERE NOT sealed AND id = (SELECT old ${own})`,
      token,
    ],
    [
      `UPDATE databases SET maker = NULL, begins = ?2 WHERE id = (SELECT made ${own})`,
      token,
      BigInt(begins),
    ],
    ['SELECT phase FROM operations WHERE token = ?1', token],
  ];
}

/** Removes the unfinished database `made`, and ends its operation, unless that is decided. */
export function abort(made: GroupId, isUpgraded: boolean): Change[] {
  if (isUpgraded) return fail(made, 'staging');
  return [['DELETE FROM databases WHERE id = ?1 AND maker IS NOT NULL', BigInt(made)]];
}

/** Takes back a decided operation, because the database `made` has lost its data. */
export function abandon(made: GroupId): Change[] {
  return fail(made, 'decided');
}

function fail(made: GroupId, phase: Operation['phase']): Change[] {
  const own = `made = ?1 AND phase = '${phase}'`;
  const isUnfinished = phase === 'staging' ? 'maker IS NOT NULL' : 'name IS NULL';
  return [
    `DELETE FROM databases WHERE id = ?1 AND ${isUnfinished}`,
    `UPDATE databases SET sealed = 0, revision = revision + 1
     WHERE sealed AND id = (SELECT old FROM operations WHERE ${own})`,
    `UPDATE operations SET phase = 'failed' WHERE ${own}`,
  ].map((sql) => [sql, BigInt(made)]);
}

/** Gives a restore of volumes up, unless it is decided. */
export function failRestore(token: string, error: QuorliteError): Change[] {
  const sql = `UPDATE volume_restores SET phase = 'failed', outcome = ?2
    WHERE token = ?1 AND phase = 'asked'`;
  return [[sql, token, encodeError(error)]];
}

/** Lets a decided operation end without its headers. */
export function force(token: string): Change[] {
  return [["UPDATE operations SET forced = 1 WHERE token = ?1 AND phase = 'decided'", token]];
}

/**
 * Records that a database has answered the header `sent` with the revision `found`. It can be ahead
 * of the catalog after `quorlite recover`. The catalog then overtakes it, and so prevails.
 */
export function noteHeader(id: GroupId, sent: number, found: Revision): Change[] {
  const [row, revision, index] = [BigInt(id), BigInt(found.revision), BigInt(found.index)];
  if (sent !== found.revision)
    return [
      ['UPDATE databases SET revision = ?2 + 1 WHERE id = ?1 AND revision < ?2', row, revision],
    ];
  const sql = `UPDATE databases SET applied = ?2, renamed = iif(epoch = named, renamed, ?3)
    WHERE id = ?1 AND applied < ?2`;
  return [[sql, row, revision, index]];
}

/**
 * Ends a decided operation whose databases have their headers: the name moves. It also removes the
 * retired groups `expired`.
 */
export function finish(token: string, expired: readonly GroupId[]): Change[] {
  const own = "operations AS o WHERE o.phase = 'ending'";
  const isOld = `id = (SELECT old FROM ${own} AND kind <> 'rename')`;
  return [
    [
      `UPDATE operations SET phase = 'ending' WHERE token = ?1 AND phase = 'decided' AND (forced OR
       NOT EXISTS (SELECT 1 FROM databases WHERE id IN (old, made) AND applied <> revision))`,
      token,
    ],
    ['DELETE FROM retired WHERE id IN (SELECT value FROM json_each(?))', JSON.stringify(expired)],
    [`DELETE FROM operations WHERE phase = 'planned' AND name = (SELECT name FROM ${own})`],
    // The empty database that a restored one replaces has no past.
    [`DELETE FROM names WHERE holder = (SELECT old FROM ${own} AND kind = 'restore')`],
    [
      `INSERT INTO retired(id, name, settings, revision, begins, generation, ended)
       SELECT id, name, settings, revision, begins, generation, ${NOW}
       FROM databases WHERE id = (SELECT old FROM ${own} AND kind NOT IN ('rename', 'restore'))`,
    ],
    [`DELETE FROM databases WHERE ${isOld}`],
    [
      `UPDATE databases SET name = o.name, named = epoch, replaces = NULL
       FROM ${own} AND databases.id = ifnull(made, old)`,
    ],
    ["UPDATE operations SET phase = 'done' WHERE phase = 'ending'"],
  ];
}

/** Forgets the dropped databases that ended with a name, with all groups that they have had. */
export function erase(name: string): Change[] {
  const last = 'SELECT max(id) FROM retired GROUP BY ifnull(generation, id)';
  const sql = `DELETE FROM retired WHERE ifnull(generation, id) IN (
    SELECT ifnull(generation, id) FROM retired WHERE name = ?1 AND id IN (${last})
    EXCEPT SELECT ifnull(generation, id) FROM databases)`;
  return [[sql, name]];
}

/** The token of a planned name is this text and the name. */
export const PLANNED = 'restore ';

/** Reserves names for the restore of the cluster. */
export function plan(names: readonly string[]): Change[] {
  const sql = `INSERT INTO operations(token, kind, phase, name)
    SELECT '${PLANNED}' || value, 'restore', 'planned', value FROM json_each(?)`;
  return [[sql, JSON.stringify(names)]];
}

/** Gives up the restore of one database, unless it is decided. */
export function unplan(name: string): Change[] {
  const sql = `DELETE FROM operations WHERE phase = 'planned' AND name = ?1
    AND NOT EXISTS (SELECT 1 FROM operations WHERE phase = 'decided' AND name = ?1)`;
  return [[sql, name]];
}

/** Records that a node is leaving, so that no later database needs it. */
export function noteDeparture(incarnation: Incarnation): Change[] {
  return [
    ['INSERT INTO departures(incarnation) VALUES (?)', incarnation],
    [`DELETE FROM departures WHERE id <= ${newest('departures')} - ${KEPT_MAX}`],
  ];
}

function newest(table: string): string {
  return `(SELECT max(id) FROM ${table})`;
}
