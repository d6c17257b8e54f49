import type { GroupId } from '../base/ids.ts';
import type { Settings } from '../execute/work.ts';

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
 * Reads from a database's packed settings the id of the replication group that is replacing the
 * database. Returns 0 if there is none. A database rejects writes while it is being replaced.
 */
export function closedBy(packed: number): GroupId {
  return Math.floor(packed / CLOSED_BY);
}

/**
 * Returns a copy of the database settings `packed` that names `group` as the replication group that
 * is replacing the database. Pass 0 if the database is not being replaced.
 */
export function withCloser(packed: number, group: GroupId): number {
  return (packed % CLOSED_BY) + CLOSED_BY * group;
}

/**
 * Converts packed settings to the single byte that log entries and checkpoints store. If the
 * database is being replaced, `packed` includes the id of the replication group that replaces it.
 * That id may not fit in the byte, so the byte has a one-bit flag and the id is stored separately.
 */
export function settingsByte(packed: number): number {
  return withCloser(packed, closedBy(packed) === 0 ? 0 : 1);
}
