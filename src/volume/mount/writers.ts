import fs from 'node:fs';

import { isSystemError, nullIf } from '../../base/system/failures.ts';

/** A process that has a file open for writing. */
export interface Writer {
  readonly pid: number;
  readonly file: string;
}

/** Returns another process that may write under `folder`, of those that this user can inspect. */
export async function findWriter(folder: string): Promise<Writer | null> {
  const pids = (await fs.promises.readdir('/proc'))
    .map(Number)
    .filter((pid) => pid > 0 && pid !== process.pid);
  // A process may end, or close a file, at any time.
  const ifGone = nullIf(isSystemError);
  for (const pid of pids)
    for (const descriptor of (await fs.promises.readdir(`/proc/${pid}/fd`).catch(ifGone)) ?? []) {
      const link = `/proc/${pid}/fd/${descriptor}`;
      const file = await fs.promises.readlink(link).catch(ifGone);
      if (file?.startsWith(`${folder}/`) && (await writesTo(link, file).catch(ifGone)))
        return { pid, file };
    }
  return null;
}

/** In another mount namespace, the same path may be another file. */
async function writesTo(link: string, file: string): Promise<boolean> {
  if (((await fs.promises.lstat(link)).mode & fs.constants.S_IWUSR) === 0) return false;
  const [open, named] = await Promise.all([fs.promises.stat(link), fs.promises.stat(file)]);
  return open.dev === named.dev && open.ino === named.ino;
}
