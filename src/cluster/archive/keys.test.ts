import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../base/pure/bytes.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { ARCHIVE_FORMAT, nextKeys, openKeys, withFormat } from './keys.ts';

const NAME = 'keys/000000000001';
const KEY = 'k'.repeat(32);
const ID = 'c9ecbb16406ca90bd3639f9aaa94a873';

/** Keys of format 3. Later releases must read these bytes. */
const PLAIN = `{"format":3,"id":"${ID}","keys":null}`;
const SEALED =
  `{"format":3,"id":"${ID}","keys":"h/Dgy4v+0Bn6Nua6banl5WcdR3hzK4O/J66Vv46KHT6o6xuXanRVVt9O3kPA` +
  '2WK58ALne5vswDNwWvur"}';
const DATA_KEY = '1991bbf7a21d19dc13a8b051083e4a83a99e56e70d7f5be7c2d813b7d73da0a7';

test('nextKeys() and openKeys() match the golden bytes of format 3', () => {
  for (const [keys, golden, dataKeys] of [
    [[], PLAIN, []],
    [[KEY], SEALED, [DATA_KEY]],
  ] as const) {
    const wanted = { keys, format: ARCHIVE_FORMAT.branches };
    assert.equal(nextKeys(null, wanted, new Sfc32(1, 0)), golden);
    const opened = openKeys(NAME, golden, keys);
    assert.deepEqual([opened.format, opened.id, opened.dataKeys.map(toHex)], [3, ID, dataKeys]);
  }
});

test('withFormat() raises the format without the key, and never lowers it', () => {
  for (const golden of [PLAIN, SEALED]) {
    for (const format of '12')
      assert.equal(withFormat(NAME, golden.replace('3', format), 3), golden);
    assert.equal(withFormat(NAME, golden, 2), golden);
    assert.throws(() => withFormat(NAME, golden.replace('3', '4'), 3), { code: 'wrong-version' });
    assert.throws(() => withFormat(NAME, golden.slice(0, -1), 3), { code: 'corrupt' });
  }
});
