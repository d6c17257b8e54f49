import assert from 'node:assert/strict';
import { test } from 'node:test';

import { memoryShare } from './memory.ts';
import { databaseLimits, descriptorsWithin } from './open-files.ts';

test('descriptorsWithin() reserves descriptors for files and peers', () => {
  const limits = (soft: string): string =>
    'Limit                     Soft Limit           Hard Limit           Units     \n' +
    'Max processes             63432                63432                processes \n' +
    `Max open files            ${soft.padEnd(20)} 524288               files     \n`;
  assert.equal(descriptorsWithin(limits('1024')), 768);
  assert.equal(descriptorsWithin(limits('64')), 1);
  assert.equal(descriptorsWithin(limits('unlimited')), Number.POSITIVE_INFINITY);
});

test('databaseLimits() follows the open files or the memory, whichever allows less', () => {
  assert.deepEqual(databaseLimits(256), { awakeMax: 80, openMax: 160 });
  assert.deepEqual(databaseLimits(Infinity), { awakeMax: memoryShare('awake'), openMax: Infinity });
});
