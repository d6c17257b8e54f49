/**
 * The catalog's table `lost_periods`. The survivor of a cluster has missed changes, so its history
 * shows an older state for their times. A recovery that knows of such changes records the period.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { type Moment, placeTime, timeText } from '../../database/history/moment.ts';
import type { Change } from './ask.ts';
import type { CatalogTable } from './table.ts';

/** A group, and the last time for which its history is right. That is 0 if none is known. */
export type LostSince = readonly [group: GroupId, sinceMs: number];

const TABLE: Change = [
  `CREATE TABLE IF NOT EXISTS lost_periods (
     holder INTEGER NOT NULL, since INTEGER NOT NULL, until INTEGER, PRIMARY KEY (holder, since)
   ) STRICT`,
];

/** Returns the statements that begin lost periods. They can be repeated. */
export function beginLostPeriods(periods: readonly LostSince[]): Change[] {
  const sql = `REPLACE INTO lost_periods
    SELECT value ->> 0, CAST(value ->> 1 AS INTEGER), NULL FROM json_each(?)`;
  return [TABLE, [sql, JSON.stringify(periods)]];
}

/** Returns the statements that end the periods of live groups. A retired group never catches up. */
export function endLostPeriods(nowMs: number): Change[] {
  const sql = `UPDATE lost_periods SET until = ?
    WHERE until IS NULL AND holder IN (SELECT id FROM databases)`;
  return [TABLE, [sql, BigInt(Math.floor(nowMs))]];
}

/** @throws {QuorliteError} `not-kept` if a time, or the last state, is in a lost period */
export async function checkNotLost(
  table: CatalogTable,
  group: GroupId,
  moment: Moment,
): Promise<void> {
  // A log index names exactly one state.
  if (moment.index < Infinity) return;
  const sql = 'SELECT since, until FROM lost_periods WHERE holder = ? ORDER BY since';
  for (const { since, until } of await table.select(sql, BigInt(group))) {
    const sinceMs = Number(since);
    if (placeTime(sinceMs + 1, moment) === 'after') continue;
    if (until !== null && placeTime(Number(until), moment) === 'before') continue;
    const period = sinceMs === 0 ? 'before' : `between ${timeText(sinceMs)} and`;
    throw new QuorliteError(
      'not-kept',
      `the history lacks changes ${period} the recovery of the cluster. ` +
        'Give a time outside that period, or read the archive',
    );
  }
}
