import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { readPage } from '../../src/cli/help/manual.ts';

test('each path that a released message, alert or deployment file cites leads to a page', () => {
  const cited = readFileSync(join(import.meta.dirname, 'cited-pages.txt'), 'utf8');
  for (const path of cited.trim().split('\n')) {
    assert.ok(existsSync(join(ROOT, path)), path);
    assert.match(readPage(path) ?? '', /^# /, path);
  }
});
