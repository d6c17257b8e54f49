/** The catalog's table `volume_restores`, with a row for each of the latest restores. */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import type { CatalogTable } from '../../cluster/catalog/table.ts';
import type { VolumeTarget } from './from-history.ts';
import type { KeptDatabase } from './kept-databases.ts';

/** What a restore is to do. */
export interface RestorePlan {
  readonly targets: readonly VolumeTarget[];
  /** Whether it may do without an undo. */
  readonly isForced: boolean;
  /** The first target, if all are attached volumes. Their restore runs beside those of others. */
  readonly attached?: string;
  /** Whether that volume is dropped, and comes back. */
  readonly isUndrop?: true;
  /** See `RestoreResult`. Release 0.6 has not written this. */
  readonly leftOut?: readonly string[];
}

/** What a restore has done. */
export interface RestoredVolumes {
  readonly volumes: readonly {
    readonly volume: string;
    /** The time of the state that it has now, in RFC 3339. */
    readonly time: string;
    /** The group that had its metadata before. */
    readonly replaced: GroupId;
    /** Release 0.5 has replaced all databases, and has not written this. */
    readonly kept?: readonly KeptDatabase[];
    /** Set if `quorlite recover` has continued from before the restore. */
    readonly isLost?: true;
    /** Set if it has taken the volume from an archive that may have had a later restore. */
    readonly isSuperseded?: true;
  }[];
  /** Why the undo may not be kept. */
  readonly warnings: readonly string[];
}

/** The answer to a request for a restore. */
export interface RestoreResult extends RestoredVolumes {
  /** The other volumes that were last mounted or restored together with these. */
  readonly leftOut: readonly string[];
}

/** `plan` is JSON. `outcome` is empty, the JSON of `RestoredVolumes`, or an encoded error. */
export interface RestoreRow {
  readonly token: string;
  readonly phase: 'asked' | 'done' | 'failed';
  readonly plan: string;
  readonly outcome: string;
}

/** How many rows of each phase stay, for repeated requests and for undos. */
const KEPT_MAX = 100;

const TABLE = `CREATE TABLE IF NOT EXISTS volume_restores (
  id INTEGER PRIMARY KEY,
  token TEXT NOT NULL UNIQUE,
  phase TEXT NOT NULL,
  plan TEXT NOT NULL,
  outcome TEXT NOT NULL DEFAULT ''
) STRICT`;

/** Whether the plan of a row and the plan ?2 have a volume in common. */
const SHARES_VOLUME = `EXISTS (SELECT 1 FROM json_each(plan, '$.targets') AS one
  JOIN json_each(?2, '$.targets') AS other ON one.value ->> 'volume' = other.value ->> 'volume')`;

/** Returns the rows in this node's catalog, newest first. */
export async function readRestores(table: CatalogTable): Promise<readonly RestoreRow[]> {
  const rows = await table.select('SELECT * FROM volume_restores ORDER BY id DESC');
  return rows as unknown as readonly RestoreRow[];
}

/** Returns what the restores have done that an undo can take back, newest first. */
export async function readUndoable(table: CatalogTable): Promise<RestoredVolumes[]> {
  return (await readRestores(table))
    .filter(
      ({ phase, plan }) => phase === 'done' && (JSON.parse(plan) as RestorePlan).isUndrop !== true,
    )
    .map(({ outcome }) => JSON.parse(outcome) as RestoredVolumes);
}

/** Adds a restore, unless its application or a volume has another. Returns a row if it exists. */
export function askRestore(token: string, plan: RestorePlan): Change[] {
  const old = `DELETE FROM volume_restores AS own WHERE
    (SELECT count(*) FROM volume_restores WHERE phase = own.phase AND id > own.id) >= ${KEPT_MAX}
    AND phase <> 'asked'`;
  const insert = `INSERT OR IGNORE INTO volume_restores(token, phase, plan) SELECT ?1, 'asked', ?2
    WHERE NOT EXISTS (SELECT 1 FROM volume_restores
      WHERE phase = 'asked' AND (plan ->> 'attached' IS ?2 ->> 'attached' OR ${SHARES_VOLUME}))`;
  return [
    [TABLE],
    [old],
    [insert, token, JSON.stringify(plan)],
    ['SELECT id FROM volume_restores WHERE token = ?', token],
  ];
}

/** Marks a volume's part of the restores that have replaced a group, which prevents their undo. */
export function markRestore(replaced: GroupId, mark: 'isLost' | 'isSuperseded'): Change[] {
  const sql = `UPDATE volume_restores SET outcome = json_set(outcome, part.path, json('true'))
    FROM (SELECT token, fullkey || '.${mark}' AS path
      FROM volume_restores, json_each(iif(phase = 'done', outcome, '{}'), '$.volumes')
      WHERE value ->> 'replaced' = ?) AS part
    WHERE volume_restores.token = part.token`;
  return [[sql, BigInt(replaced)]];
}

/**
 * Ends the transaction that decides the `operations` of a restore. It fails, and with it that
 * transaction, unless the restore is still wanted, all are decided, and they spare only the kept
 * databases. No other operation may have taken one of those away, or have decided a copy that still
 * waits for its name.
 */
export function confirmRestore(
  token: string,
  operations: readonly string[],
  outcome: RestoredVolumes,
): Change {
  const sql = `WITH decided AS (SELECT old, made FROM operations
      WHERE phase = 'decided' AND token IN (SELECT value FROM json_each(?2))),
    kept AS (SELECT one.value ->> 0 AS id
      FROM json_each(?3, '$.volumes') AS volume, json_each(volume.value, '$.kept') AS one),
    lost AS (SELECT id FROM kept EXCEPT SELECT id FROM databases WHERE NOT sealed),
    spared AS (SELECT 1 FROM databases AS d, json_each(?3, '$.volumes')
      WHERE maker IS NULL AND name IS NOT '${MAIN}'
      AND instr(settings ->> 'volume', (value ->> 'volume') || '/') = 1
      AND d.id NOT IN kept AND NOT EXISTS (SELECT 1 FROM decided WHERE d.id IN (old, made)))
    UPDATE volume_restores SET outcome = ?3, phase = iif(phase = 'asked'
      AND (SELECT count(*) FROM decided) = json_array_length(?2)
      AND NOT EXISTS (SELECT 1 FROM lost)
      AND NOT EXISTS (SELECT 1 FROM spared), 'done', NULL)
    WHERE token = ?1`;
  return [sql, token, JSON.stringify(operations), JSON.stringify(outcome)];
}
