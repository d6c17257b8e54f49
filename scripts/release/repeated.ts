/** Finds the tests that do more with `SOAK=1`. */

import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

import { ROOT } from '../root.ts';

/** Matches a call of the function in test/soak.ts. */
const CALL = /(?<!function )\brepetitions\(/;

/** Matches an import of code, and not of types, from a relative path. */
const IMPORT = /(?:^(?:import|export) (?!type )[^;'(]*|\bimport\()'(\.\.?\/[^']*\.ts)'/gm;

/** Returns those of the test files that call that function, or import a helper that does. */
export function repeatingTests(
  tests: readonly string[],
  read: (path: string) => string = readIfPresent,
): string[] {
  const texts = new Map<string, string>();
  const repeats = (test: string): boolean => {
    const reached = new Set([test]);
    // The loop also visits the files that it adds.
    for (const file of reached) {
      const text = texts.get(file) ?? read(file);
      texts.set(file, text);
      if (CALL.test(text)) return true;
      for (const helper of helpersOf(file, text)) reached.add(helper);
    }
    return false;
  };
  return tests.filter(repeats);
}

function helpersOf(file: string, text: string): string[] {
  return [...text.matchAll(IMPORT)]
    .map(([, path]) => posix.join(posix.dirname(file), String(path)))
    .filter((path) => /^(?:test|sim)\//.test(path));
}

/** A test can have the text of a program, whose imports are no files of the repository. */
function readIfPresent(path: string): string {
  const file = join(ROOT, path);
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}
