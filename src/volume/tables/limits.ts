import { memoryShare } from '../../base/system/memory.ts';
import { DATABASE_BYTES_MAX } from '../../database/state/settings.ts';
import { COPIED_BYTES_MAX } from '../core/commit-room.ts';
import { PAGE_BYTES, type VolumeLimits } from '../core/protocol.ts';

/**
 * With more in the metadata database, small writes go to blobs too. The other half is for names,
 * extents, and databases that become bytes.
 */
export const BLOCKS_BYTES_MAX: number = DATABASE_BYTES_MAX / 2;

/** With more in the metadata database, files are refused, so that no transaction fails. */
export const METADATA_BYTES_MAX: number = (DATABASE_BYTES_MAX * 7) / 8;

/** Each round of the collector visits all blobs. */
const FILES_BYTES_MAX = 2 ** 40;

/** The `RELEASE_FORMAT` from which no node keeps all entries of a transaction in memory. */
const SPOOLING_FORMAT = 8;

/** Returns the limits of a volume on this node, if all members have reached `format`. */
export function volumeLimits(format: number = SPOOLING_FORMAT): VolumeLimits {
  // The node holds these pages beside their log entries.
  const heldPages = Math.floor(memoryShare('logOfRequest') / 2 / PAGE_BYTES);
  return {
    bytes: FILES_BYTES_MAX,
    fileBytes: DATABASE_BYTES_MAX,
    // The mount keeps each inode in memory whose directory it has used.
    inodes: 1_000_000,
    // The mount keeps extended attributes in memory with their inodes.
    xattrBytes: 268_435_456,
    // Each start of the application writes a header to all of them.
    databases: 1000,
    // Later transactions of the volume wait for these.
    queuedPages: 512,
    heldPages,
    copiedPages: COPIED_BYTES_MAX / PAGE_BYTES,
    commitPages: format < SPOOLING_FORMAT ? heldPages : Infinity,
  };
}
