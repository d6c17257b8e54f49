import { memoryShare } from '../../base/system/memory.ts';
import { DATABASE_BYTES_MAX } from '../../database/state/settings.ts';
import { PAGE_BYTES, type VolumeLimits } from '../../volume/core/protocol.ts';

/** Returns the limits of a volume on this node. */
export function volumeLimits(): VolumeLimits {
  return {
    // The other half of the folder's database is for names, and for databases that become bytes.
    bytes: DATABASE_BYTES_MAX / 2,
    fileBytes: DATABASE_BYTES_MAX,
    // The mount keeps each inode in memory whose directory it has used.
    inodes: 1_000_000,
    // The mount keeps extended attributes in memory with their inodes.
    xattrBytes: 268_435_456,
    // Each start of the application writes a header to all of them.
    databases: 1000,
    // The node holds the pages of a commit beside its log entries.
    commitPages: Math.floor(memoryShare('logOfRequest') / 2 / PAGE_BYTES),
  };
}
