import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { ROOT } from '../root.ts';

/**
 * Where checkouts are kept; it is safe to delete. It is not in `node_modules/.cache`, because Node
 * refuses to run TypeScript below `node_modules`.
 */
const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'quorlite/commits');

/** The clone does not have a commit, for example because it is shallow. */
export class MissingCommitError extends Error {}

/**
 * Returns a directory with the files of a commit of this repository, its dependencies installed and
 * its package built. The first call for a commit runs `npm ci`; later calls reuse the directory, so
 * callers must not change it.
 *
 * @param revision anything that Git resolves to a commit, such as an id or a tag
 * @throws MissingCommitError if the clone does not have the commit
 */
export async function checkout(revision: string): Promise<string> {
  const commit = await commitOf(revision);
  const directory = join(CACHE, commit);
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  // The directory gets its name only when it is complete.
  const partial = await mkdtemp(`${directory}.partial-`);
  try {
    const archive = join(partial, 'commit.tar');
    await run(ROOT, 'git', ['archive', `--output=${archive}`, commit]);
    await run(partial, 'tar', ['-xf', 'commit.tar']);
    await rm(archive);
    await run(partial, 'npm', ['ci', '--include=dev', '--ignore-scripts', '--no-audit']);
    await run(partial, 'npm', ['run', 'build']);
    await rename(partial, directory).catch((error: unknown) => {
      // Another process may have completed the same commit first.
      if (!existsSync(directory)) throw error;
    });
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
  return directory;
}

async function commitOf(revision: string): Promise<string> {
  try {
    return await run(ROOT, 'git', ['rev-parse', '--verify', `${revision}^{commit}`]);
  } catch (cause) {
    throw new MissingCommitError(
      `Cannot find commit ${revision} in this clone. If it is shallow, run: git fetch --unshallow`,
      { cause },
    );
  }
}

/** Runs a command with this Node first on the path, and returns its output. */
async function run(cwd: string, command: string, args: readonly string[]): Promise<string> {
  const PATH = `${dirname(process.execPath)}${delimiter}${process.env['PATH'] ?? ''}`;
  const { stdout } = await promisify(execFile)(command, args, {
    cwd,
    env: { ...process.env, PATH },
  });
  return stdout.trim();
}
