import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';

import { syncDirectorySoon } from '../disk/sync-directory.ts';
import { QuorliteError } from '../pure/errors.ts';
import { LargeFile } from './large-file.ts';

/** Matches the suffix of a temporary file that a crashed process left behind. */
export const UNFINISHED: RegExp = /\.[0-9a-f-]{36}\.tmp$/;

/**
 * Creates or replaces a file atomically, syncs it to disk, and returns its size. Removes the
 * temporary file on failure.
 *
 * @throws {QuorliteError} see `checkNoJournal`
 */
export async function saveFile(
  file: string,
  pieces: Readable,
  options: { readonly signal?: AbortSignal } = {},
): Promise<number> {
  const unfinished = `${file}.${randomUUID()}.tmp`;
  try {
    const target = new LargeFile(unfinished);
    await pipeline(pieces, target, options);
    await putInPlace(unfinished, file);
    return target.length;
  } catch (error) {
    await rm(unfinished, { force: true });
    throw error;
  }
}

/**
 * Durably gives the complete and synced file `unfinished` the name `file`.
 *
 * @throws {QuorliteError} see `checkNoJournal`
 */
export async function putInPlace(unfinished: string, file: string): Promise<void> {
  checkNoJournal(file);
  await rename(unfinished, file);
  await promisify(syncDirectorySoon)(path.dirname(path.resolve(file)));
}

/**
 * SQLite applies the journal of an earlier file to any new one of that name. The journal may have
 * the only copy of some commits, so it is not removed. Call this early to spare a long transfer.
 *
 * @throws {QuorliteError} `disk` if `file` has a WAL or a rollback journal
 */
export function checkNoJournal(file: string): void {
  const journal = [`${file}-wal`, `${file}-journal`].find((one) => existsSync(one));
  if (journal === undefined) return;
  throw new QuorliteError(
    'disk',
    `Cannot write ${file}: ${journal} already exists, and SQLite would apply it to the new file. ` +
      'Stop any program that uses the old file and move both away, or use another name',
  );
}
