import type { GroupId } from '../../base/pure/ids.ts';
import type { Settings } from '../../sqlite/execute/work.ts';

const FOREIGN_KEYS = 1;
const RECURSIVE_TRIGGERS = 2;

/**
 * A database's settings are packed into one number. The two lowest bits are the PRAGMA flags above.
 * If the database is being replaced, the higher bits hold the id of the replication group that
 * replaces it. Dividing the number by this constant extracts that id.
 */
const CLOSED_BY = 4;

/** Encodes the PRAGMA values as the lowest bits of a number. All other bits are zero. */
export function packSettings({ foreignKeys, recursiveTriggers }: Settings): number {
  return (foreignKeys ? FOREIGN_KEYS : 0) | (recursiveTriggers ? RECURSIVE_TRIGGERS : 0);
}

/** Unpacks a number created by `packSettings`. */
export function unpackSettings(packed: number): Settings {
  return {
    foreignKeys: (packed & FOREIGN_KEYS) !== 0,
    recursiveTriggers: (packed & RECURSIVE_TRIGGERS) !== 0,
  };
}

/**
 * Returns the id of the replication group that will take this database's place, or 0 if the
 * database is not being replaced. `packed` is the database's settings, encoded as one number.
 */
export function closedBy(packed: number): GroupId {
  return Math.floor(packed / CLOSED_BY);
}

/**
 * `packed` is a database's settings, encoded as one number. Returns that number, updated to record
 * that replication group `group` will take the database's place. A `group` of 0 records that the
 * database is not being replaced.
 */
export function withCloser(packed: number, group: GroupId): number {
  return (packed % CLOSED_BY) + CLOSED_BY * group;
}

/**
 * Converts a database's settings (`packed`) to the one byte that log entries and checkpoints store.
 * While the database is being replaced, `packed` includes the id of its replacement. That id may
 * not fit in a byte, so it is stored separately. The byte records only whether there is such an id.
 */
export function settingsByte(packed: number): number {
  return withCloser(packed, closedBy(packed) === 0 ? 0 : 1);
}
