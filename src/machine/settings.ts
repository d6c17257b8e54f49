import type { GroupId } from '../base/ids.ts';
import type { Settings } from '../execute/work.ts';

const FOREIGN_KEYS = 1;
const RECURSIVE_TRIGGERS = 2;

/**
 * Packed settings hold the PRAGMA flags in their two lowest bits. Dividing by this constant gives
 * the id of the group that is replacing the database, or 0 if there is none.
 */
const CLOSED_BY = 4;

/** Encodes the PRAGMA values as a number. The result marks the database as open for writes. */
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
 * A database is closed for writes while it is being replaced. Returns the id of the group that
 * replaces it, or 0 if the database is open.
 */
export function closedBy(packed: number): GroupId {
  return Math.floor(packed / CLOSED_BY);
}

/** Returns `packed` with `group` recorded as the database's replacement; 0 means none. */
export function withCloser(packed: number, group: GroupId): number {
  return (packed % CLOSED_BY) + CLOSED_BY * group;
}

/**
 * Reduces packed settings to the byte stored in log entries and checkpoints. The byte has only a
 * flag for "being replaced". The id of the replacing group is stored in a separate field.
 */
export function settingsByte(packed: number): number {
  return withCloser(packed, closedBy(packed) === 0 ? 0 : 1);
}
