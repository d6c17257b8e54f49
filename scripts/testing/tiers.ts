import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { listFiles } from '../files.ts';
import { ROOT } from '../root.ts';

/** When a test file runs: in `npm test`, also in CI, or only where its services are installed. */
export type Tier = 'quick' | 'long' | 'service';

/** A test file. Its path is relative to the repository. */
export interface TestFile {
  readonly path: string;
  readonly tier: Tier;
}

/** The only folder whose tests CI leaves out. */
const SERVICES = 'test/services/';

/** Lists the test files at or under `root`, a path in the repository. */
export function listTests(root: string): TestFile[] {
  return listFiles(ROOT, root)
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => ({ path, tier: tierOf(path, readFileSync(join(ROOT, path), 'utf8')) }));
}

/**
 * Returns the tier that a file states in a line such as `// Tier: long`, or else `quick`.
 *
 * @throws {Error} if the tier is unknown, or not allowed in the file's folder
 */
export function tierOf(path: string, text: string): Tier {
  const stated = /^\/\/ Tier:(.*)$/im.exec(text)?.[1]?.trim() ?? 'quick';
  const allowed: readonly Tier[] = path.startsWith(SERVICES) ? ['service'] : ['long', 'quick'];
  const tier = allowed.find((known) => known === stated);
  if (tier !== undefined) return tier;
  throw new Error(`${path} cannot have the tier "${stated}". Begin it with // Tier: ${allowed[0]}`);
}
