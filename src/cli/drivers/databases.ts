import fs from 'node:fs';
import path from 'node:path';

import type { ApplicationFiles } from '../../application/supervisor/files.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { UnixAccount } from '../../process/account.ts';
import { checkNotServed } from '../../process/folders.ts';
import { resolveTrusted } from '../../process/pinned-path.ts';
import type { DriverDatabases } from '../../server/driver/client.ts';
import { pinFor } from './local-files.ts';
import { LocalReader } from './local-reader.ts';

/**
 * Gives an instance its databases by their paths. `onMisled` is called if the instance has started
 * without a file that another node had. The file opens when it resolves.
 */
export function databasesOf(
  files: ApplicationFiles,
  tenure: Tenure,
  {
    onMisled,
    account,
  }: { readonly onMisled: () => Promise<void>; readonly account: UnixAccount | null },
): DriverDatabases {
  const pin = pinFor(account);
  const locate = (file: string): string => {
    checkNotServed(file);
    return account === null ? fs.realpathSync(file) : resolveTrusted(file, account.uid);
  };
  return {
    find: async (file, access) => {
      checkNotServed(file);
      if (!fs.existsSync(path.dirname(file)))
        throw new QuorliteError('invalid-request', `the directory of ${file} does not exist`);
      const opened = await files.open(file, access);
      if (opened.kind === 'local') return null;
      if (opened.isMisled) await onMisled();
      return opened.name;
    },
    connect: (name, onOutdated) => tenure.connect(name, onOutdated),
    read: (file, onOutdated) =>
      new LocalReader({ path: locate(file), pin }, files.parts.node.uploads, async () => {
        const opened = await files.open(file, 'read');
        return opened.kind === 'local' ? null : tenure.connect(opened.name, onOutdated);
      }),
    changed: (change) => files.changed(change, tenure),
  };
}
