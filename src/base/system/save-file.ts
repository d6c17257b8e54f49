import { randomUUID } from 'node:crypto';
import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';

import { syncDirectorySoon } from '../disk/sync-directory.ts';
import { LargeFile } from './large-file.ts';

/** Matches the suffix of a temporary file that a crashed process left behind. */
export const UNFINISHED: RegExp = /\.[0-9a-f-]{36}\.tmp$/;

/**
 * Creates or replaces a file atomically, syncs it to disk, and returns its size. Removes the
 * temporary file on failure.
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
    await rename(unfinished, file);
    await promisify(syncDirectorySoon)(path.dirname(path.resolve(file)));
    return target.length;
  } catch (error) {
    await rm(unfinished, { force: true });
    throw error;
  }
}
