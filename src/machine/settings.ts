import type { GroupId } from '../base/ids.ts';
import type { Settings } from '../execute/work.ts';

const FOREIGN_KEYS = 1;
const RECURSIVE_TRIGGERS = 2;

/** Divide the packed settings by this to get the group that closed the database (0 if open). */
const CLOSED_BY = 4;

/** Packs the settings into a number, with `closedBy` set to 0. */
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

/** Returns the group that closed the database for writes, or 0 if it is open. */
export function closedBy(packed: number): GroupId {
  return Math.floor(packed / CLOSED_BY);
}

/** Returns the settings marked as closed by `group`, or as open if `group` is 0. */
export function withCloser(packed: number, group: GroupId): number {
  return (packed % CLOSED_BY) + CLOSED_BY * group;
}

/** The settings byte of entries and checkpoints. A nonzero `closedBy` is stored separately. */
export function settingsByte(packed: number): number {
  return withCloser(packed, closedBy(packed) === 0 ? 0 : 1);
}
