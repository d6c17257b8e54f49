import fs from 'node:fs';
import { basename } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { must } from '../../../base/pure/assert.ts';
import { readMountTable } from '../../../process/mount-table.ts';

/**
 * Returns a function that says whether any process has the file system of `folder` at another path,
 * as a container has. A monitor that sees the folder through a parent does not count, so the base
 * name of the folder must be unique.
 */
export function watchBinds(folder: string): () => Promise<boolean> {
  const ending = `/${basename(folder)}`;
  // The folder's cover is an earlier mount.
  const mount = readMountTable('self').findLast(({ point }) => point.endsWith(ending));
  const { device } = must(mount, () => `${folder} is not mounted`);
  const hasBind = (pid: number): boolean =>
    readMountTable(pid).some((one) => one.device === device && !one.point.endsWith(ending));
  // While the process that was found last lives, no other is examined.
  let last = process.pid;
  return async () => {
    if (hasBind(last)) return true;
    for (const pid of fs.readdirSync('/proc').map(Number).filter(Number.isInteger)) {
      last = pid;
      if (hasBind(pid)) return true;
      await nextTurn();
    }
    return false;
  };
}
