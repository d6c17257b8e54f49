import type { Disk } from './disk.ts';
import { parentOf } from './replace-file.ts';

const PIECE_BYTES = 1_048_576;

/** A file on a disk. */
export interface FilePlace {
  readonly disk: Disk;
  readonly path: string;
}

/** Copies a file to a new one, without a sync. @throws {QuorliteError} `disk`, `disk-full` */
export function copyFile(from: FilePlace, to: FilePlace): void {
  const source = from.disk.open(from.path, 'existing');
  try {
    const target = to.disk.open(to.path, 'create');
    try {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, source.size()));
      for (let at = 0; at < source.size(); at += PIECE_BYTES)
        target.write(piece.subarray(0, source.read(piece, at)), at);
    } finally {
      target.close();
    }
  } finally {
    source.close();
  }
}

/** Durably removes a folder that has only files, if it exists. @throws {QuorliteError} `disk` */
export function removeFlatFolder(disk: Disk, path: string): void {
  if (!disk.exists(path)) return;
  for (const name of disk.list(path)) disk.remove(`${path}/${name}`);
  disk.syncDirectory(path);
  disk.remove(path);
  disk.syncDirectory(parentOf(path));
}
