import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_DISK_AMOUNT } from '../base/pure/disk-amount.ts';
import { defaultKeepFree, keepFreeOf } from './keep-free.ts';

test('keepFreeOf() takes bytes, a size or a percentage, and nothing else', () => {
  assert.deepEqual(keepFreeOf(1024), keepFreeOf('1KiB'));
  assert.deepEqual(keepFreeOf('17.5%'), { kind: 'percent', percent: 17.5 });
  for (const bad of [-1, NaN, Infinity, '', '100%', '-1%', '65TiB', '10G'])
    assert.throws(() => keepFreeOf(bad), { code: 'configuration', message: /such as 17%/ });
});

test("defaultKeepFree() sets a line only with --csi on kubelet's file system", () => {
  const kubeletDir = import.meta.dirname;
  const options = { data: `${kubeletDir}/not/yet`, csi: true, kubeletDir };
  assert.deepEqual(defaultKeepFree(options), keepFreeOf('17%'));
  assert.equal(defaultKeepFree({ ...options, csi: false }), NO_DISK_AMOUNT);
  if (process.platform === 'linux')
    assert.equal(defaultKeepFree({ ...options, data: '/proc' }), NO_DISK_AMOUNT);
});
