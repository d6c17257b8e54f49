// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { fillFromCache } from './cache.ts';

test('fillFromCache() makes the files once for each key, and hands out copies', async () => {
  using root = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-cache-'));
  const cache = join(root.path, 'cache');
  const made: string[] = [];
  const take = async (key: string): Promise<string> => {
    const folder = fs.mkdtempSync(join(root.path, 'copy-'));
    const file = join(folder, 'file');
    const make = async (): Promise<void> => {
      made.push(key);
      await fs.promises.writeFile(file, key);
      assert.notEqual(key, 'broken');
    };
    await fillFromCache(folder, { cache, key, make });
    const content = fs.readFileSync(file, 'utf8');
    fs.writeFileSync(file, 'changed by its user');
    return content;
  };
  assert.deepEqual(await Promise.all(['old', 'old', 'old'].map(take)), ['old', 'old', 'old']);
  await assert.rejects(take('broken'));
  await assert.rejects(take('broken'));
  assert.equal(await take('new'), 'new');
  assert.equal(await take('new'), 'new');
  assert.deepEqual(made, ['old', 'broken', 'broken', 'new']);
});
