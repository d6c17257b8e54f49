import type { Disk } from './disk.ts';

/** Gives `path` new contents, whole or not at all, durable on return. Returns their size. */
export function replaceFile(
  disk: Disk,
  path: string,
  bytes: Uint8Array | Iterable<Uint8Array>,
): number {
  let size = 0;
  const temporary = `${path}.tmp`;
  if (disk.exists(temporary)) disk.remove(temporary);
  const file = disk.open(temporary, 'create');
  try {
    for (const piece of bytes instanceof Uint8Array ? [bytes] : bytes) {
      file.write(piece, size);
      size += piece.length;
    }
    file.sync();
  } finally {
    file.close();
  }
  disk.rename(temporary, path);
  disk.syncDirectory(parentOf(path));
  return size;
}

/** The directory a path is in. */
export function parentOf(path: string): string {
  const at = path.lastIndexOf('/');
  return at <= 0 ? (at === 0 ? '/' : '.') : path.slice(0, at);
}
