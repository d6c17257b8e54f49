/** What the result of a part depends on. A result stays valid until one of its inputs changes. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import type { NamedPaths } from '../testing/named-paths.ts';

/** Whether a part can read the file with this path. If in doubt, it can. */
export type Inputs = (path: string) => boolean;

/** The files of a commit: the mode and the hash of each, by its path. */
export type Tree = ReadonlyMap<string, string>;

const MANUAL = /^(?:docs|site)\/|\.md$/;

/** These files only say where and when tests run. */
const SCHEDULING = /^\.github\/|\/cpu-seconds\.json$/;

/** Matches the helpers that a test names if it uses them. Paths in test/releases are computed. */
const TEST_MODULE = /^(?:sim|test)\/(?!releases\/).*\.ts$/;

/** Matches a string that names a page, or the manual's folder. */
const NAMES_MANUAL = /['`/]docs['/]|\.md['`]/;

const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*$/gm;

/** The inputs of a part that checks or ships the whole repository. */
export const ALL_FILES: Inputs = () => true;

/** Whether a file is neither a page nor a test file. The helpers of tests count as code. */
export function isCode(path: string): boolean {
  return !MANUAL.test(path) && !SCHEDULING.test(path) && !path.endsWith('.test.ts');
}

/**
 * Returns the inputs of test files: themselves, the helpers that they name, all code besides
 * helpers, and the manual if they name a page.
 */
export function inputsOfTests(tests: readonly string[], names: NamedPaths): Inputs {
  const reached = new Set(tests);
  // The loop also visits the files that it adds. The product names pages only in its messages.
  for (const file of reached)
    for (const named of names.namedBy(file)) if (!isProduct(named)) reached.add(named);
  const readsManual = reached.values().some(namesManual);
  return (path) => {
    if (reached.has(path)) return true;
    if (isCode(path)) return !TEST_MODULE.test(path);
    // The changelog gets its date last, and only the parts with `ALL_FILES` check it.
    return readsManual && MANUAL.test(path) && path !== 'CHANGELOG.md';
  };
}

/** Returns a hash of a part's command and inputs. */
export function keyOf(
  part: { readonly command: string; readonly inputs: Inputs },
  tree: Tree,
): string {
  const files = [...tree].filter(([path]) => part.inputs(path));
  return createHash('sha256')
    .update(JSON.stringify([part.command, files]))
    .digest('hex');
}

function isProduct(path: string): boolean {
  return path.startsWith('src/') && !/\.(?:test|suite)\.ts$/.test(path);
}

function namesManual(file: string): boolean {
  if (!file.endsWith('.ts')) return false;
  return NAMES_MANUAL.test(readFileSync(join(ROOT, file), 'utf8').replaceAll(COMMENT_LINE, ''));
}
