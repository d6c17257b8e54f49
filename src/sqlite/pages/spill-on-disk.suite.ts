/** Puts temporary files on a test's `Disk`, where they take room and meet its faults. */

import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { SpillFile } from './spill-file.ts';

/** Where a temporary file lies instead of its own path. */
export interface SpillLocation {
  readonly disk: Disk;
  readonly path: string;
}

/** Replaces a method with what `wrap` makes of it. */
export type Replace = <T, K extends keyof T>(target: T, name: K, wrap: (old: T[K]) => T[K]) => void;

/** Redirects each `SpillFile` for whose path `locate` returns a location. */
export function redirectSpillFiles(
  locate: (path: string) => SpillLocation | null,
  replace: Replace,
): void {
  replace(SpillFile.prototype, 'read', (read) => {
    return function (this: SpillFile, ...given): void {
      const [position, length, into, at] = given;
      const location = locate(this.path);
      if (location === null) read.apply(this, given);
      else open(location).read(into.subarray(at, at + length), position);
    };
  });
  replace(SpillFile.prototype, 'write', (write) => {
    return function (this: SpillFile, ...given): void {
      const [position, length, from, at] = given;
      const location = locate(this.path);
      if (location === null) write.apply(this, given);
      else open(location).write(from.subarray(at, at + length), position);
    };
  });
  replace(SpillFile.prototype, 'trim', (trim) => {
    return function (this: SpillFile, length, bytesMax): boolean {
      const location = locate(this.path);
      if (location === null) return trim.call(this, length, bytesMax);
      const size = location.disk.exists(location.path) ? open(location).size() : 0;
      if (size > length) open(location).truncate?.(Math.max(length, size - bytesMax));
      return size > length;
    };
  });
  replace(SpillFile.prototype, 'remove', (remove) => {
    return function (this: SpillFile): void {
      const location = locate(this.path);
      if (location === null) remove.call(this);
      else if (location.disk.exists(location.path)) location.disk.remove(location.path);
    };
  });
}

/** The disks of tests have no descriptors, so the file needs no closing. */
function open({ disk, path }: SpillLocation): DiskFile {
  return disk.open(path, disk.exists(path) ? 'existing' : 'create');
}
