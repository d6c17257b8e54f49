import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fromHex, toHex } from '../../base/pure/bytes.ts';
import type { ChainMessage } from '../chain/message.ts';
import { decodeChainMessage, encodeChainMessage } from './chain-codec.ts';

const ENDS = { from: 'a', to: 'b', epoch: 3 };
const ENTRY = { index: 8, term: 3, kind: 'normal', data: Uint8Array.of(0xab) } as const;
const FORWARD = { previous: { index: 7, term: 2 }, durable: 6, commit: 5, wantsReply: true };

const GOLDEN: readonly (readonly [ChainMessage, string])[] = [
  [{ kind: 'forward', ...ENDS, ...FORWARD, entries: [ENTRY] }, '010003070206050101000301ab'],
  [{ kind: 'acknowledge', ...ENDS, received: 8, commit: 5, hasGap: true }, '010103080501'],
  [{ kind: 'version-query', ...ENDS, queryId: 300 }, '010203ac02'],
  [{ kind: 'version-reply', ...ENDS, queryId: 300, commit: 5 }, '010303ac0205'],
  [{ kind: 'fenced', ...ENDS, incarnation: 'x' }, '0104030178'],
];

test('chain messages match the golden bytes; extra fields are skipped, missing ones fail', () => {
  for (const [message, hex] of GOLDEN) {
    assert.equal(toHex(encodeChainMessage(message)), hex);
    assert.deepEqual(decodeChainMessage(fromHex(`${hex}ff`), ENDS), message);
    assert.equal(decodeChainMessage(fromHex(`02${hex.slice(2)}`), ENDS), null);
    for (let end = 0; end < hex.length; end += 2)
      assert.equal(decodeChainMessage(fromHex(hex.slice(0, end)), ENDS), null);
  }
});
