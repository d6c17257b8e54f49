import { cp } from 'node:fs/promises';
import { join } from 'node:path';

import { listFiles } from '../../scripts/files.ts';
import { ROOT } from '../../scripts/root.ts';

/** In a Git worktree, `.git` is a file. A copy would make Git change the real repository. */
const NOT_COPIED = /^(?:\.git$|(?:build|quorlite-dev|sim|test)\/)/;

/** Lists the files of this checkout that a build of the package can read. */
export function listSources(): string[] {
  return listFiles(ROOT).filter((path) => !NOT_COPIED.test(path));
}

/** Copies those files, so that a test can build them without touching this checkout's `dist`. */
export async function copySources(folder: string): Promise<void> {
  for (const file of listSources()) await cp(join(ROOT, file), join(folder, file));
}
