/**
 * What the tenures of the application and of attached volumes share in the catalog.
 *
 * - All tenures come from one counter, so no database sees a number twice.
 * - Volumes that are claimed together have the same tenure. A later one may take only some of them.
 * - A fenced database follows the row of its volume in `volume_terms`, or else `active_copy`.
 *   A transaction that changes the tenure of a database also raises the revision of its header.
 * - Each change checks its own conditions, so it does no harm if it is repeated or delayed.
 */

import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Change } from './ask.ts';
import { metadataDatabaseOf } from './names.ts';

/** Stands for the application of `quorlite run`. No volume has this name. */
export const APPLICATION = '';

/** What a tenure is for: `APPLICATION`, or the name of an attached volume. */
export type TenureSubject = string;

/** One tenure of a subject. */
export interface TenureId {
  readonly subject: TenureSubject;
  readonly number: number;
}

/** The number of a tenure, and the group of the volume's metadata that the tenure has opened. */
export interface MetadataHolder {
  readonly tenure: number;
  readonly metadata: GroupId;
}

/** Creates the tables that are missing. */
export const TENURE_TABLES: readonly Change[] = [
  ['CREATE TABLE IF NOT EXISTS active_copy (term INTEGER NOT NULL, node TEXT) STRICT'],
  ['INSERT INTO active_copy SELECT 0, NULL WHERE NOT EXISTS (SELECT 1 FROM active_copy)'],
  ['CREATE TABLE IF NOT EXISTS fenced (lineage INTEGER PRIMARY KEY) STRICT'],
  ['CREATE TABLE IF NOT EXISTS term_counter (newest INTEGER NOT NULL) STRICT'],
  ['INSERT INTO term_counter SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM term_counter)'],
  [
    `CREATE TABLE IF NOT EXISTS volume_terms (volume TEXT PRIMARY KEY, term INTEGER NOT NULL,
      node TEXT, lost INTEGER NOT NULL) STRICT, WITHOUT ROWID`,
  ],
  [
    `CREATE TABLE IF NOT EXISTS application_orders (revision INTEGER NOT NULL,
      stopped INTEGER NOT NULL, target TEXT, version TEXT) STRICT`,
  ],
  [
    `INSERT INTO application_orders (revision, stopped) SELECT 0, 0
      WHERE NOT EXISTS (SELECT 1 FROM application_orders)`,
  ],
];

/** Release 0.5 has begun tenures of the application without the counter. */
const NEWEST = '(SELECT max(newest, term) FROM term_counter, active_copy)';

/** Returns a row with the newest `term` of all subjects. */
export const READ_NEWEST_TENURE: readonly Change[] = [
  ...TENURE_TABLES,
  [`SELECT ${NEWEST} AS term`],
];

/** The volume of a row of `databases`, or an empty text. */
const VOLUME = `ifnull(substr(settings ->> 'volume', 1,
  instr((settings ->> 'volume') || '/', '/') - 1), '')`;

const NEW_HEADERS = `UPDATE databases SET revision = revision + 1
  WHERE ifnull(generation, id) IN fenced`;

/** Lost nodes may have begun so many tenures, and written so many headers of one database. */
const LOST_TENURES_MAX = 100_000;

/** A tenure that is to begin. */
export interface NextTenure {
  readonly subject: TenureSubject;
  /** Further volumes that get the same tenure. */
  readonly others?: readonly string[];
  /** With null, the tenure only makes the headers refuse the one before. */
  readonly node: NodeId | null;
  /** An SQL condition and its values, which are ?3 and up. ?1 is the subject, and ?2 the node. */
  readonly condition: readonly [sql: string, ...values: Value[]];
}

/** Begins a tenure if its condition holds, and then returns a row with its number as `term`. */
export function beginTenure({
  subject,
  others = [],
  node,
  condition: [holds, ...values],
}: NextTenure): Change[] {
  const all = [subject, node, ...values, JSON.stringify([subject, ...others])];
  const subjects = `?${all.length}`;
  // Each statement must have all parameters.
  const when = `?1 IS ?1 AND ?2 IS ?2 AND ${subjects} NOT NULL AND (${holds})`;
  const draw = `UPDATE term_counter SET newest = ${NEWEST} + 1 WHERE ${when}`;
  const steps = subject === APPLICATION ? applicationSteps(when) : volumeSteps(when, subjects);
  return [...TENURE_TABLES, ...[draw, ...steps].map((sql): Change => [sql, ...all])];
}

/** Makes the headers of a subject refuse all tenures up to `number`, unless they do already. */
export function skipTenure({ subject, number }: TenureId): Change[] {
  const exists =
    subject === APPLICATION ? 'true' : `(${tenureOf('?1')} > 0 OR ${isAttached('?1')})`;
  const condition = [`${exists} AND ${tenureOf('?1')} <= ?3`, BigInt(number)] as const;
  return beginTenure({ subject, node: null, condition });
}

/** Frees a subject that `node` has, unless its tenure is later than `number`. */
export function resign({ subject, number }: TenureId, node: NodeId): Change[] {
  const free = 'SET node = NULL WHERE term <= ? AND node = ?';
  if (subject === APPLICATION) return [[`UPDATE active_copy ${free}`, BigInt(number), node]];
  return [[`UPDATE volume_terms ${free} AND volume = ?`, BigInt(number), node, subject]];
}

/** Frees a subject whose holder is lost, unless a later tenure has begun. */
export function vacate({ subject, number }: TenureId): Change[] {
  const table = subject === APPLICATION ? 'active_copy SET' : 'volume_terms SET lost = 1,';
  return [[`UPDATE ${table} node = NULL WHERE term = ? AND node NOT NULL`, BigInt(number)]];
}

/** Makes the headers of a database, and of all that replace it, name the current tenure. */
export function fence(lineage: GroupId): Change[] {
  const headers = `UPDATE databases SET revision = revision + 1
    WHERE ifnull(generation, id) = ?1 AND ?1 NOT IN fenced`;
  return [
    [headers, BigInt(lineage)],
    ['INSERT OR IGNORE INTO fenced VALUES (?)', BigInt(lineage)],
  ];
}

/**
 * Moves the counter and the headers past all that a lost catalog may have used. An archive has no
 * counter, so the time gives the bound: no cluster begins a tenure every millisecond.
 */
export function skipLostTenures(calendarMs: number): Change[] {
  const counter = `UPDATE term_counter SET newest = max(${NEWEST} + ${LOST_TENURES_MAX}, ?)`;
  const headers = `UPDATE databases SET revision = revision + ${LOST_TENURES_MAX}
    WHERE ifnull(generation, id) IN fenced`;
  return [...TENURE_TABLES, [counter, BigInt(Math.floor(calendarMs))], [headers]];
}

/** Returns SQL for the current tenure of a subject, or 0. */
export function tenureOf(subject: string): string {
  return `iif(${subject} = '${APPLICATION}', (SELECT term FROM active_copy),
    ifnull((SELECT term FROM volume_terms WHERE volume = ${subject}), 0))`;
}

/**
 * Returns the SQL condition that a tenure still has its metadata: no later tenure of the same
 * subject has begun, and the metadata is not being replaced. A restore can replace the metadata
 * within a tenure.
 */
export function holdsMetadata({ tenure, metadata }: MetadataHolder): string {
  const ofVolume = `(SELECT term FROM volume_terms WHERE volume = held.settings ->> 'volume')`;
  return `EXISTS (SELECT 1 FROM databases AS held WHERE id = ${metadata} AND NOT sealed
    AND ${tenure} = ifnull(${ofVolume}, (SELECT term FROM active_copy)))`;
}

/** Returns the SQL condition that a volume exists, and is marked as attached. */
export function isAttached(volume: string): string {
  return `EXISTS (SELECT 1 FROM databases AS folder WHERE folder.settings -> 'attached' NOT NULL
    AND folder.name = '${metadataDatabaseOf('')}' || ${volume})`;
}

/** The application takes over the volumes that are no longer attached. */
function applicationSteps(when: string): string[] {
  return [
    `DELETE FROM volume_terms WHERE ${when} AND NOT ${isAttached('volume')}`,
    `${NEW_HEADERS} AND ${when} AND ${VOLUME} NOT IN (SELECT volume FROM volume_terms)`,
    `UPDATE active_copy SET term = ${NEWEST}, node = ?2 WHERE ${when} RETURNING term`,
  ];
}

/** The rows of dropped volumes go when no header follows them any more. */
function volumeSteps(when: string, volumes: string): string[] {
  return [
    `DELETE FROM volume_terms WHERE ${when} AND NOT ${isAttached('volume')}
      AND volume NOT IN (SELECT ${VOLUME} FROM databases)`,
    `${NEW_HEADERS} AND ${when} AND ${VOLUME} IN (SELECT value FROM json_each(${volumes}))`,
    `REPLACE INTO volume_terms SELECT value, ${NEWEST}, ?2, 0 FROM json_each(${volumes})
      WHERE ${when} RETURNING term`,
  ];
}
