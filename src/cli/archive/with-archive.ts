import type { Archive, CommandFor } from '../../cluster/archive/branches/archive.ts';
import { interruptible } from '../interruptible.ts';
import { openGivenArchive } from '../machine/archive.ts';
import type { ArchiveOptions } from './options.ts';

/** Runs a command on an archive. A null `url` means the installed node's. Returns the exit code. */
export function withArchive(
  { archiveKey, commandFor }: ArchiveOptions & { readonly commandFor?: CommandFor },
  url: string | null,
  use: (archive: Archive, signal: AbortSignal) => Promise<number>,
): Promise<number> {
  return interruptible(async (signal) =>
    use(await openGivenArchive({ url, key: archiveKey }, signal, commandFor), signal),
  );
}
