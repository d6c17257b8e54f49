import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connectionsWithin } from './servers.ts';

test('connectionsWithin() reserves descriptors for files and peers', () => {
  const limits = (soft: string): string =>
    'Limit                     Soft Limit           Hard Limit           Units     \n' +
    'Max processes             63432                63432                processes \n' +
    `Max open files            ${soft.padEnd(20)} 524288               files     \n`;
  assert.equal(connectionsWithin(limits('1024')), 768);
  assert.equal(connectionsWithin(limits('64')), 1);
  assert.equal(connectionsWithin(limits('unlimited')), Number.POSITIVE_INFINITY);
});
