import fs from 'node:fs';
import path from 'node:path';

import { syncPath } from '../../base/disk/durable.ts';

/**
 * Lets root work in the data directory of another user. Disposing the result gives that user the
 * files that root has made there, also in an interrupted run.
 */
export function keepOwner(data: string): Disposable | null {
  const owner = fs.statSync(data, { throwIfNoEntry: false });
  if (process.getuid?.() !== 0 || owner === undefined || owner.uid === 0) return null;
  const giveBack = (file: string): void => {
    const status = fs.lstatSync(file);
    // A link may lead to a file of root outside the directory.
    const isOwn = status.isDirectory() || (status.isFile() && status.nlink === 1);
    if (isOwn && status.uid === 0) {
      fs.lchownSync(file, owner.uid, owner.gid);
      syncPath(file);
    }
    for (const name of status.isDirectory() ? fs.readdirSync(file) : [])
      if (!FOREIGN.has(name)) giveBack(path.join(file, name));
  };
  return { [Symbol.dispose]: () => giveBack(fs.realpathSync(data)) };
}

/** These have files of the application, and of the file system. */
const FOREIGN = new Set(['volumes', 'lost+found']);
