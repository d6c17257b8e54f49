/** Under the drivers, the node opens files for the application, and has more rights than that. */

import path from 'node:path';

import type { FileAccess } from '../../application/supervisor/files.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { becoming, type UnixAccount } from '../../process/account.ts';
import { withoutLinks } from '../../process/folders.ts';
import type { DriverDatabases } from '../../server/driver/client.ts';
import { failureOf } from '../../volume/mount/mounts.ts';

/** Tests of the file $0 in the folder $1. */
const MAY_READ = 'if [ -e "$0" ]; then [ -r "$0" ]; else [ -x "$1" ]; fi';
const MAY_WRITE = 'if [ -e "$0" ]; then [ -O "$0" ] || [ -w "$0" ]; else [ -w "$1" ]; fi';

/** Each test takes a process, so this many results are kept. */
const REMEMBERED_MAX = 100_000;

/** Returns `databases` without the files that `account` could not open by itself. */
export function withRightsOf(account: UnixAccount, databases: DriverDatabases): DriverDatabases {
  const allowed = new Set<string>();
  const check = async (given: string, access: FileAccess): Promise<void> => {
    const file = withoutLinks(given, () => false) ?? given;
    const key = `${access} ${file}`;
    if (allowed.has(key)) return;
    const script = access === 'read' ? MAY_READ : `${MAY_READ} && ${MAY_WRITE}`;
    const test = ['/bin/sh', '-c', script, file, path.dirname(file)];
    if ((await failureOf([...becoming(account), ...test])) !== null)
      throw new QuorliteError(
        'invalid-request',
        `the user ${account.uid} cannot ${access} ${file}. ` +
          'Check that its folder exists, and who owns both',
      );
    if (allowed.size === REMEMBERED_MAX) allowed.clear();
    allowed.add(key);
  };
  return {
    ...databases,
    async find(file, access) {
      await check(file, access);
      return await databases.find(file, access);
    },
    async changed(change) {
      if (change.to !== null) await check(change.to, 'write');
      await databases.changed(change);
    },
  };
}
