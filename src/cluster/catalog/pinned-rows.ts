/** Converts between the catalog's records and the rows that a node keeps beside pinned states. */

import type { PinnedRow } from '../../database/pinned/files.ts';
import { type DatabaseRecord, recordOf } from './records.ts';

/** Returns null for a group that has never had a name, and so no state that anybody has used. */
export function pinnedRowOf(record: DatabaseRecord): PinnedRow | null {
  const { id, name, lineage, begins, stored: settings, jumps } = record;
  return name === null ? null : { id, name, lineage, begins, settings, jumps };
}

/** Returns the record of a group that the catalog has forgotten. */
export function recordOfPinned({ lineage, jumps, ...row }: PinnedRow): DatabaseRecord {
  return recordOf({ ...row, generation: lineage, jumps: JSON.stringify(jumps), ended: 0 }, true);
}
