import { createHash, hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from './root.ts';

/** npm writes this file at each installation. It has the version of every installed package. */
export const INSTALLED_PACKAGES = 'node_modules/.package-lock.json';

/** Returns a hash of the paths and contents of files, whose paths are relative to the checkout. */
export function contentHashOf(files: readonly string[]): string {
  const sum = createHash('sha256');
  for (const file of files)
    sum.update(`${hash('sha256', readFileSync(join(ROOT, file)))} ${file}\n`);
  return sum.digest('hex');
}
