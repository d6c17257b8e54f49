// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { bundle } from './bundle.ts';
import { listFiles } from './files.ts';

test('bundle() rewrites only the files that differ, so test runs can share them', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-bundle-'));
  const main = join(folder.path, 'cli/main.js');
  await bundle(folder.path);
  const built = fs.readFileSync(main, 'utf8');
  fs.writeFileSync(main, 'outdated');
  for (const file of listFiles(folder.path)) fs.utimesSync(join(folder.path, file), 0, 0);
  await bundle(folder.path);
  const written = listFiles(folder.path).filter(
    (file) => fs.statSync(join(folder.path, file)).mtimeMs !== 0,
  );
  assert.deepEqual(written, ['cli/main.js']);
  assert.equal(fs.readFileSync(main, 'utf8'), built);
});
