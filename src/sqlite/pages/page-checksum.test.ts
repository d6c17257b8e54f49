import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checksum } from '../../base/disk/crc.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { PAGE_BYTES } from './base-file.ts';
import { pageChecksum } from './page-checksum.ts';

test('pageChecksum() equals checksum() for each single bit, and for random pages', () => {
  const page = new Uint8Array(PAGE_BYTES);
  assert.equal(pageChecksum(page), checksum(page));
  for (let bit = 0; bit < 8 * PAGE_BYTES; bit++) {
    page.fill(0)[bit >> 3] = 1 << (bit & 7);
    assert.equal(pageChecksum(page), checksum(page));
  }
  const random = new Sfc32(1);
  for (let left = 200; left > 0; left--) {
    const filled = page.map(() => below(random, 256));
    assert.equal(pageChecksum(filled), checksum(filled));
  }
});
