import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { ExcludedXattrs } from './excluded-xattrs.ts';

test('ExcludedXattrs follows renames and removals, in the rows of version 1', () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-xattrs-`);
  using xattrs = new ExcludedXattrs(`${root.path}/excluded`);
  const access = { mode: 0o100_600, xattrs: new Map([['user.a', Uint8Array.of(7)]]) };
  for (const path of ['\u00ff/a', '\u00ff.b', 'gone', 'gone/c']) xattrs.set(path, access);
  xattrs.move('\u00ff', 'moved');
  xattrs.remove('gone');
  assert.deepEqual(xattrs.get('moved/a', access.mode), access);
  assert.deepEqual(xattrs.get('moved/a', 0o100_400), { mode: 0o100_400, xattrs: new Map() });
  using db = new DatabaseSync(`${root.path}/excluded-xattrs-1.db`);
  assert.deepEqual(db.prepare('SELECT path, mode, hex(data) FROM xattr').all().map(Object.values), [
    ['moved/a', 33_152, '06757365722E610107'],
    ['\u00ff.b', 33_152, '06757365722E610107'],
  ]);
});
