import fs from 'node:fs';
import path from 'node:path';

import { syncPath } from '../../base/disk/durable.ts';
import { pinExactly } from '../../process/pinned-path.ts';

/**
 * Lets root work in the data directory of another user. Disposing the result gives that user the
 * files that root has made there, also in an interrupted run.
 */
export function keepOwner(data: string): Disposable | null {
  const owner = fs.statSync(data, { throwIfNoEntry: false });
  if (process.getuid?.() !== 0 || owner === undefined || owner.uid === 0) return null;
  const giveBack = (file: string): void => {
    if (fs.lstatSync(file).isSymbolicLink()) return;
    using pinned = pinExactly(file);
    const status = fs.statSync(pinned.path);
    // A hard link may lead to a file of root outside the directory.
    const isOwn = status.isDirectory() || (status.isFile() && status.nlink === 1);
    if (isOwn && status.uid === 0) {
      fs.chownSync(pinned.path, owner.uid, owner.gid);
      syncPath(pinned.path);
    }
    for (const name of status.isDirectory() ? fs.readdirSync(pinned.path) : [])
      if (!FOREIGN.has(name)) giveBack(path.join(file, name));
  };
  return { [Symbol.dispose]: () => giveBack(fs.realpathSync(data)) };
}

/** These have files of the application, and of the file system. */
const FOREIGN = new Set(['volumes', 'lost+found']);
