import type { DiskAmount } from '../pure/disk-amount.ts';
import { QuorliteError } from '../pure/errors.ts';
import type { Disk } from './disk.ts';

const MEBIBYTE = 1024 * 1024;

/**
 * The three marks of a disk that fills, as free space. History and undos also leave the *line*
 * free, which `--keep-free` sets. No refusal depends on the line.
 */
export const FREE_BYTES: Readonly<Record<'history' | 'growth' | 'writes', number>> = {
  /**
   * A node discards what is only a convenience: history, then the entries for absent members, and
   * what a witness keeps for a voter that is not catching up. Temporary files count as free space.
   */
  history: 256 * MEBIBYTE,
  /**
   * Volumes do not grow, and no upload or fork begins. The undos of volumes give way first. The
   * space below is for deleting rows, for reading, and for catching up.
   */
  growth: 64 * MEBIBYTE,
  /**
   * Only deletions are accepted. All undos give way first. This must hold all that is written
   * between two checks, at up to 64 MiB per second for each of the journal and the database.
   */
  writes: 32 * MEBIBYTE,
};

/** Work that must not stop the writes stays this far above their mark. They resume there too. */
export const MARGIN_BYTES: number = 4 * MEBIBYTE;

/**
 * Volumes will soon stop growing, though a commit of 16 MiB still fits. What takes a while to avert
 * that begins here, such as a move of the application.
 */
export const NEARLY_FULL_BYTES: number = FREE_BYTES.growth + 48 * MEBIBYTE;

/** Returns an amount in bytes, for the file system of `path`. @throws {QuorliteError} `disk` */
export function bytesOfAmount(disk: Disk, path: string, amount: DiskAmount): number {
  if (amount.kind === 'bytes') return amount.bytes;
  return Math.ceil((totalBytesOf(disk, path) * amount.percent) / 100);
}

/** Returns the size of the file system of `path`. @throws {QuorliteError} `disk` */
export function totalBytesOf(disk: Disk, path: string): number {
  if (disk.totalBytes !== undefined) return disk.totalBytes(path);
  const text = 'Cannot keep a percentage free: the disk has no totalBytes(). Give a size instead';
  throw new QuorliteError('disk', text);
}

/** Returns the size of a file, or 0 if it does not exist. */
export function fileBytes(disk: Disk, path: string): number {
  if (!disk.exists(path)) return 0;
  const file = disk.open(path, 'existing');
  try {
    return file.size();
  } finally {
    file.close();
  }
}
