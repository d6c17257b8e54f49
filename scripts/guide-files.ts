import { globSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

import { ROOT } from './root.ts';

/** The entries of `files` in package.json that are the program, or are built with it. */
const PROGRAM = new Set(['bin', 'dist', 'THIRD-PARTY-NOTICES']);

/**
 * Lists the manual and the files that it needs, relative to the repository. All packages take them
 * from `files` in package.json. Its patterns are narrow, because guides put secrets in `deploy`.
 */
export function guideFiles(root: string = ROOT): string[] {
  const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    readonly files: readonly string[];
  };
  const patterns = files.filter((pattern) => !PROGRAM.has(pattern));
  return globSync(patterns, { cwd: root })
    .map((file) => file.replaceAll(sep, '/'))
    .toSorted();
}
