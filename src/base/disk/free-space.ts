import type { DiskAmount } from '../pure/disk-amount.ts';
import { QuorliteError } from '../pure/errors.ts';
import type { Disk } from './disk.ts';

const MEBIBYTE = 1024 * 1024;

type DiskUser =
  | 'history'
  | 'handoff'
  | 'slowedHandoff'
  | 'missed'
  | 'volumeUndos'
  | 'files'
  | 'sqliteFiles'
  | 'conversions'
  | 'temporary'
  | 'rewrites'
  | 'undos'
  | 'recovery'
  | 'writes';

/**
 * The users of a disk, in the order in which they give way, with the free space that each leaves.
 * A node stops if its journal cannot grow. History and undos also leave the *line* free, which
 * `--keep-free` sets. No refusal depends on the line.
 */
export const FREE_BYTES: Readonly<Record<DiskUser, number>> = {
  /** History is deleted. Temporary files count as free space here, so they never cause that. */
  history: 256 * MEBIBYTE,
  /** A witness drops what it keeps for a voter with data, unless that one is catching up. */
  handoff: 256 * MEBIBYTE,
  /** A node drops the last entries that it keeps for an absent member. */
  missed: 192 * MEBIBYTE,
  /** The undos of volumes are deleted, among them deleted SQLite files. */
  volumeUndos: 160 * MEBIBYTE,
  /** A volume refuses new files, and writes to plain files. */
  files: 128 * MEBIBYTE,
  /** A volume refuses the transactions that enlarge a SQLite file. */
  sqliteFiles: 96 * MEBIBYTE,
  /** A witness drops what it keeps even for a voter that is catching up. */
  slowedHandoff: 80 * MEBIBYTE,
  /** A volume no longer turns a database or its WAL into plain bytes. */
  conversions: 72 * MEBIBYTE,
  /** Uploads, copies, snapshots and blobs are refused. */
  temporary: 64 * MEBIBYTE,
  /** A volume refuses SQLite's other transactions too, among them deletions. */
  rewrites: 48 * MEBIBYTE,
  /** Even the undos that were promised are deleted. */
  undos: 48 * MEBIBYTE,
  /** A recovery is refused. It serves no clients, so it takes the place of `temporary`. */
  recovery: 36 * MEBIBYTE,
  /**
   * Writes that add data are refused. This must hold all that is written between two checks of the
   * free space, at up to 64 MiB per second for each of the journal and the database.
   */
  writes: 32 * MEBIBYTE,
};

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
