import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

import { readPage } from '../src/cli/help/manual.ts';
import { guideFiles } from './guide-files.ts';
import { FORWARDS, writeMovedPages } from './moved-pages.ts';
import { ROOT } from './root.ts';

const paths = [...FORWARDS.keys()];

test('writeMovedPages() gives the packages each old path, and quorlite help follows it', () => {
  writeMovedPages();
  const shipped = guideFiles();
  for (const [path, link] of FORWARDS) {
    assert.ok(shipped.includes(path), path);
    assert.equal(readPage(path), readPage(link) ?? assert.fail(`${path} leads to no page`));
  }
});

test('Git ignores each moved page, and tracks no page at its path', () => {
  // The command leaves out a path that Git tracks.
  const ignored = execFileSync('git', ['check-ignore', ...paths], { cwd: ROOT, encoding: 'utf8' });
  assert.deepEqual(ignored.trim().split('\n'), paths);
});
