/** Looks whether a folder that a container has bound holds data. */

import fs from 'node:fs';

import { isSystemError } from '../base/system/failures.ts';
import type { MountView } from './bypasses.ts';

/** A folder with more names counts as data, so that each look is short. */
const NAMES_MAX = 1000;

/**
 * Whether the mount at `point` is a folder with a file that is not empty. The search follows no
 * link, and enters no other mount, because that could be a volume whose calls wait.
 */
export function holdsData({ pid, mounts }: MountView, point: string): boolean {
  const bytesOf = (path: string): string => Buffer.from(path).toString('latin1');
  const located = (path: string): Buffer => Buffer.from(`/proc/${pid}/root${path}`, 'latin1');
  const points = new Set(mounts.map((mount) => bytesOf(mount.point)));
  const paths = [bytesOf(point)];
  for (const path of paths) {
    try {
      const found = fs.lstatSync(located(path));
      // A bind of a single file is usually a configuration.
      if (found.isFile() && found.size > 0) return path !== paths[0];
      if (!found.isDirectory()) continue;
      const folder = fs.opendirSync(located(path), { encoding: 'latin1' });
      using _closing = { [Symbol.dispose]: (): void => folder.closeSync() };
      for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) {
        const inner = `${path}/${entry.name}`;
        if (!points.has(inner)) paths.push(inner);
        if (paths.length > NAMES_MAX) return true;
      }
    } catch (error) {
      // The file or the process is gone, or closed to this user.
      if (!isSystemError(error)) throw error;
    }
  }
  return false;
}
