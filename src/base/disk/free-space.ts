import { QuorliteError } from '../pure/errors.ts';
import type { Disk } from './disk.ts';

const MEBIBYTE = 1024 * 1024;

/** Free space to keep when writing large files. A node stops if its journal cannot grow. */
const RESERVE_BYTES = 64 * MEBIBYTE;

/**
 * Checks that writing `bytes` to `path` leaves enough free space for the journal and the databases.
 *
 * @throws {QuorliteError} `disk-full` if it does not
 */
export function checkFreeSpace(disk: Disk, path: string, bytes: number): void {
  const free = disk.freeBytes(path);
  if (free - bytes >= RESERVE_BYTES) return;
  const needed = Math.ceil((bytes + RESERVE_BYTES) / MEBIBYTE);
  const available = Math.floor(free / MEBIBYTE);
  const text = `${needed} MiB of free disk space is needed, but only ${available} MiB is available`;
  throw new QuorliteError('disk-full', text);
}
