import type { GroupId } from '../../base/pure/ids.ts';
import type { Settings } from '../../sqlite/execute/work.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { PAGES_MAX } from '../../sqlite/pages/page-index.ts';

const FOREIGN_KEYS = 1;
const RECURSIVE_TRIGGERS = 2;

/**
 * A database's settings are packed into one number. The two lowest bits are the PRAGMA flags above.
 * If the database is being replaced, the higher bits hold the id of the replication group that
 * replaces it. Dividing the number by this constant extracts that id.
 */
const CLOSED_BY = 4;

/** Added to the number if foreign keys are stored as off, and not merely off by default. */
const KEYS_OFF = 2 ** 40;

/** The flags of `settingsByte` beside the PRAGMA flags. */
const BYTE = { closed: 4, keysOff: 8 } as const;

/** Encodes the PRAGMA values as a number. */
export function packSettings({ foreignKeys, recursiveTriggers }: Settings): number {
  const keys = foreignKeys === null ? 0 : foreignKeys ? FOREIGN_KEYS : KEYS_OFF;
  return keys + (recursiveTriggers ? RECURSIVE_TRIGGERS : 0);
}

/** Unpacks a number created by `packSettings`. */
export function unpackSettings(packed: number): Settings {
  return {
    foreignKeys: packed >= KEYS_OFF ? false : (packed & FOREIGN_KEYS) !== 0 || null,
    recursiveTriggers: (packed & RECURSIVE_TRIGGERS) !== 0,
  };
}

/**
 * Returns the id of the replication group that will take this database's place, or 0 if the
 * database is not being replaced. `packed` is the database's settings, encoded as one number.
 */
export function closedBy(packed: number): GroupId {
  return Math.floor((packed % KEYS_OFF) / CLOSED_BY);
}

/**
 * `packed` is a database's settings, encoded as one number. Returns that number, updated to record
 * that replication group `group` will take the database's place. A `group` of 0 records that the
 * database is not being replaced.
 */
export function withCloser(packed: number, group: GroupId): number {
  return packed + CLOSED_BY * (group - closedBy(packed));
}

/**
 * Converts a database's settings (`packed`) to the one byte that log entries and checkpoints store.
 * While the database is being replaced, `packed` includes the id of its replacement. That id may
 * not fit in a byte, so it is stored separately. The byte records only whether there is such an id.
 */
export function settingsByte(packed: number): number {
  const closed = closedBy(packed) === 0 ? 0 : BYTE.closed;
  return (packed % CLOSED_BY) | closed | (packed >= KEYS_OFF ? BYTE.keysOff : 0);
}

/**
 * Whether the id of a replacement is stored with this byte. Release 0.2 expects one with any flag
 * above the PRAGMA flags, so the id 0 accompanies a flag that it does not know.
 */
export function hasCloser(byte: number): boolean {
  return byte >= BYTE.closed;
}

/** Reverses `settingsByte`. `closer` is the id that is stored with the byte, or 0. */
export function settingsFrom(byte: number, closer: GroupId): number {
  return withCloser(byte % CLOSED_BY, closer) + (byte & BYTE.keysOff ? KEYS_OFF : 0);
}

/** The size of the largest database, 64 GiB. The page index has no room for more pages. */
export const DATABASE_BYTES_MAX: number = PAGES_MAX * PAGE_BYTES;

/** Returns the size limit of a database whose setting is `maxBytes`; 0 means the largest size. */
export function bytesAllowed(maxBytes: number): number {
  return maxBytes === 0 ? DATABASE_BYTES_MAX : Math.min(maxBytes, DATABASE_BYTES_MAX);
}

/** Returns the PRAGMA that limits a database to `bytesAllowed(maxBytes)`. */
export function sizeLimit(maxBytes: number): string {
  return `PRAGMA max_page_count = ${Math.floor(bytesAllowed(maxBytes) / PAGE_BYTES)};`;
}
