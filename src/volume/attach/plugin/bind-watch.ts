import { basename } from 'node:path';

import { must } from '../../../base/pure/assert.ts';
import { readMountTable } from '../../../process/mount-table.ts';
import { inspectProcesses } from '../../../process/process-thread.ts';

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
  // While the process that was found last lives, no other is examined.
  let likely = process.pid;
  return async () => {
    const binder = await inspectProcesses('findBinder', { device, ending, likely });
    if (binder !== null) likely = binder;
    return binder !== null;
  };
}
