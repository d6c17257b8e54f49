import assert from 'node:assert/strict';
import fs from 'node:fs';
import { constants } from 'node:os';
import { test } from 'node:test';
import { getSystemErrorName } from 'node:util';

import { NodeDisk } from './node-disk.ts';

for (const [name, code] of [
  ['ENOSPC', 'disk-full'],
  ['EDQUOT', 'disk-full'],
  ['EIO', 'disk'],
] as const)
  test(`NodeDisk reports ${name}, as Node names it, with the code ${code}`, (t) => {
    const errno = -constants.errno[name];
    t.mock.method(fs, 'renameSync', () => {
      throw Object.assign(new Error('rename'), { errno, code: getSystemErrorName(errno) });
    });
    assert.throws(() => new NodeDisk().rename('a', 'b'), { code });
  });
