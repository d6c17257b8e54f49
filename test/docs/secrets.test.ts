import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';

/** A flag with a value. The reference of the options begins each with a backtick. */
const SHOWN_SECRET = /(?<!`)--(cluster-secret|archive-key)[ =]\S/;

test('no example puts a secret on a command line, where other users can read it', () => {
  const patterns = ['README.md', 'docs/**/*.md', 'deploy/**', 'examples/*/README.md'];
  const files = globSync(patterns, { cwd: ROOT }).map((name) => join(ROOT, name));
  assert.ok(files.length > 50);
  const shows = (file: string): boolean =>
    statSync(file).isFile() && SHOWN_SECRET.test(readFileSync(file, 'utf8'));
  assert.deepEqual(files.filter(shows), []);
});
