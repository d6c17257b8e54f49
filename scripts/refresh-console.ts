// Builds the web console, unless dist/console is the build of the present sources. It runs before
// `npm start` and `npm run example`, whose nodes serve that folder.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { contentHashOf, INSTALLED_PACKAGES } from './content-hash.ts';
import { listFiles } from './files.ts';
import { ROOT } from './root.ts';

/** What the build can read. The console imports modules from all parts of `src`. */
const SOURCES = ['console', 'src', 'scripts/build-console.ts', 'tsconfig.json', INSTALLED_PACKAGES];

/** The hashes of the last build's sources and output. They are not in `dist`, which is shipped. */
const STAMP = join(ROOT, 'build/console-hashes');

const sources = hashOf(SOURCES);
if (!existsSync(STAMP) || readFileSync(STAMP, 'utf8') !== stampOf(sources)) {
  console.log('Building the web console');
  await import('./build-console.ts');
  mkdirSync(dirname(STAMP), { recursive: true });
  writeFileSync(STAMP, stampOf(sources));
}

function stampOf(sourcesHash: string): string {
  return `${sourcesHash} ${hashOf(['dist/console'])}\n`;
}

function hashOf(paths: readonly string[]): string {
  return contentHashOf(paths.flatMap((path) => listFiles(ROOT, path)));
}
