import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, open, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { run } from './commands.ts';

/** Files that are slow to make, and that several processes need. */
export interface CachedFiles {
  /** The cache's folder. It keeps the files of the last key only, and is safe to delete. */
  readonly cache: string;
  /** A hash of all that the files depend on. */
  readonly key: string;
  /** Writes the files into the empty folder that `fillFromCache` was given. */
  readonly make: () => Promise<void>;
}

/**
 * Fills an empty folder with its own copy of the files. Of several processes with the same key, one
 * makes the files, and the others wait for it.
 */
export async function fillFromCache(
  folder: string,
  { cache, key, make }: CachedFiles,
): Promise<void> {
  await mkdir(cache, { recursive: true });
  await using _lock = await lock(join(cache, 'lock'));
  const files = join(cache, 'files');
  // The key is deleted before the files change, so a process may be killed at any point.
  const keyFile = join(cache, 'key');
  if (existsSync(keyFile) && (await readFile(keyFile, 'utf8')) === key) {
    await run(folder, 'cp', ['-a', `${files}/.`, '.']);
    return;
  }
  await make();
  await rm(keyFile, { force: true });
  await rm(files, { recursive: true, force: true });
  await run(folder, 'cp', ['-a', '.', files]);
  await writeFile(keyFile, key);
}

/** Waits for an exclusive lock. It belongs to the open file, so it ends with this process too. */
async function lock(path: string): Promise<AsyncDisposable> {
  const file = await open(path, 'w');
  const flock = spawn('flock', ['3'], { stdio: ['ignore', 'ignore', 'inherit', file.fd] });
  const [code] = await once(flock, 'exit');
  assert.equal(code, 0, `Cannot lock ${path}`);
  return file;
}
