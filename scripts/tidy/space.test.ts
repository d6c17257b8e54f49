import assert from 'node:assert/strict';
import { test } from 'node:test';

import { makeRepository } from './repository.ts';
import { checkSpace } from './space.ts';

test('checkSpace() reports each read of the free space outside the account and the disks', () => {
  const text = [
    'disk.freeBytes(path);',
    'this.#parts.files.freeBytes(path);',
    'const { bavail } = await statfs(path);',
    'accountOf(this.#disk).freeBytes(path); account.freeBytes(path); // disk.freeBytes(path)',
    'const { blocks } = statfsSync(path); space.freeBytes; parts.freeBytes();',
  ].join('\n');
  const files = {
    'src/cluster/a.ts': text,
    'src/cluster/a.test.ts': text,
    'src/base/disk/account.ts': text,
    'src/base/disk/slow-disk.ts': `class SlowDisk implements Disk {}\n${text}`,
    'sim/a.ts': text,
  };
  assert.deepEqual(
    checkSpace(makeRepository(files)).map(({ file, line }) => `${file}:${line}`),
    ['src/cluster/a.ts:1', 'src/cluster/a.ts:2', 'src/cluster/a.ts:3'],
  );
});
