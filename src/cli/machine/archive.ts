import { QuorliteError } from '../../base/pure/errors.ts';
import { Archive, type CommandFor } from '../../cluster/archive/branches/archive.ts';
import { parseKeys } from '../../cluster/archive/encrypted-store.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { readingArchive } from '../../cluster/archive/restore.ts';
import { findMachine } from './installed.ts';

/**
 * Opens an archive for a command. A null `url` means the installed node's. That archive gets the
 * node's key and variables, unless the user has given others.
 *
 * @throws {QuorliteError} `configuration`
 */
export function openGivenArchive(
  { url, key }: { readonly url: string | null; readonly key: string | null },
  signal: AbortSignal,
  commandFor?: CommandFor,
): Promise<Archive> {
  const machine = findMachine();
  const installed = machine?.setting('archive') ?? null;
  const chosen = url ?? installed;
  if (chosen === null)
    throw new QuorliteError(
      'configuration',
      'Cannot find an archive on this machine: give its URL',
    );
  const own = chosen === installed ? machine : null;
  // AWS's providers read the variables of the process.
  for (const [name, value] of Object.entries(own?.variables ?? {})) process.env[name] ??= value;
  const keys = parseKeys(key ?? own?.setting('archiveKey') ?? null);
  const access = { store: openStore(chosen, signal), keys, url: chosen };
  return readingArchive(access, () => Archive.open(access, commandFor));
}
