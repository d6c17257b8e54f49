import { formatMs } from '../bench/table.ts';
import { countText } from '../output.ts';
import { type Finding, judge } from './finding.ts';

const MIB = 2 ** 20;
/**
 * Minimum free disk space. It is enough for the journal files that a node creates at startup, plus
 * the space that must remain free for the node to accept writes.
 */
const FREE_BYTES_MIN = 128 * MIB;
const FREE_BYTES_LOW = 1024 * MIB;
/** Disk syncs slower than this cause a warning, because every write waits for a sync. */
const SYNC_MS_SLOW = 25;

/**
 * The shortest plausible time for a sync to a real disk. A faster file system either keeps its data
 * in memory or ignores syncs.
 */
export const DISK_MS_MIN = 0.008;

/** Checks that the data directory has enough free space. */
export function judgeSpace(freeBytes: number): Finding {
  const advice = 'Enlarge the disk or remove other files. A node with a full disk rejects writes.';
  return judge(
    'space',
    `${countText(Math.floor(freeBytes / MIB))} MiB are free`,
    [freeBytes < FREE_BYTES_MIN, 'error', advice],
    [freeBytes < FREE_BYTES_LOW, 'warning', advice],
  );
}

/** Checks that the typical disk sync is neither too slow nor implausibly fast. */
export function judgeSync(syncMs: number): Finding {
  return judge(
    'disk',
    `A disk sync takes ${formatMs(syncMs)} ms`,
    [
      syncMs > SYNC_MS_SLOW,
      'warning',
      'Disk syncs are slow, and every write waits for one. Put --data on a local SSD.',
    ],
    [
      syncMs < DISK_MS_MIN,
      'warning',
      'Disk syncs are so fast that the data probably does not reach a real disk. ' +
        'Put --data on persistent storage.',
    ],
  );
}
