import { DISK_MS_MIN } from '../bench/syncs.ts';
import { formatMs } from '../bench/table.ts';
import { type Finding, judge } from './finding.ts';

const MIB = 2 ** 20;
/** The journal's first files and the reserve below which a node refuses writes need about this. */
const FREE_BYTES_MIN = 128 * MIB;
const FREE_BYTES_LOW = 1024 * MIB;
/** Every write waits for a sync. An SSD needs a fraction of this. */
const SYNC_MS_SLOW = 25;

/** Judges the free space of a data directory. */
export function judgeSpace(freeBytes: number): Finding {
  const advice = 'Enlarge the volume or remove other files. A full disk refuses writes.';
  return judge(
    'space',
    `${Math.floor(freeBytes / MIB).toLocaleString('en-US')} MiB are free`,
    [freeBytes < FREE_BYTES_MIN, 'error', advice],
    [freeBytes < FREE_BYTES_LOW, 'warning', advice],
  );
}

/** Judges the typical duration of a sync. */
export function judgeSync(syncMs: number): Finding {
  return judge(
    'disk',
    `A sync takes ${formatMs(syncMs)} ms`,
    [syncMs > SYNC_MS_SLOW, 'warning', 'Every write waits this long. Put --data on a local SSD.'],
    [syncMs < DISK_MS_MIN, 'warning', 'This is too fast to be durable. Put --data on a disk.'],
  );
}
