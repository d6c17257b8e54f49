import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { ROOT } from '../../scripts/root.ts';

const NOT_BUILT = /^(?:sim|test)\//;

/**
 * Lists the files of this checkout that a build of the package can read, committed or not. It
 * leaves out what Git ignores, because other tests write such files meanwhile.
 */
export function listSources(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const listed = execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: Infinity });
  return listed
    .split('\0')
    .filter((path) => path !== '' && !NOT_BUILT.test(path) && existsSync(join(ROOT, path)))
    .toSorted();
}

/** Copies those files, so that a test can build them without touching this checkout's `dist`. */
export function copySources(folder: string): void {
  for (const file of listSources()) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(ROOT, file), join(folder, file));
  }
}
