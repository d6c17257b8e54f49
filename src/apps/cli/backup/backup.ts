import { QuorliteError } from '../../../base/pure/errors.ts';
import { connectTo } from '../connect.ts';
import { interruptible } from '../interruptible.ts';
import type { BackupOptions } from '../options.ts';
import { save } from './save.ts';

/** `quorlite backup`: resolves with exit code 0 when the backup is complete. */
export async function backup(options: BackupOptions, file: string | null): Promise<number> {
  if (file === null && process.stdout.isTTY) {
    const text =
      'Cannot write the database to a terminal: name a file, or use - for standard output';
    throw new QuorliteError('configuration', text);
  }
  await using port = await connectTo(options, options.db);
  const target = file === null || file === '-' ? process.stdout : file;
  await interruptible((signal) => save(port, { ...options, signal }, target));
  return 0;
}
