import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { NUMBER_MAX } from '../encrypted-store.ts';
import { memoryStore } from '../log.suite.ts';
import { type Notice, putNotice, readNotice } from './notice.ts';

const NAME = 'probe/takeover';

/** Later releases must read these bytes. The first are those of release 0.8. */
const GOLDEN: readonly (readonly [Notice, string])[] = [
  [{ number: 42, branch: null }, '42\n'],
  [{ number: 42, branch: '0123456789ab' }, '42\n0123456789ab\n'],
  [{ number: NUMBER_MAX, branch: 'ffffffffffff' }, '999999999999\nffffffffffff\n'],
];

test('putNotice() and readNotice() match the golden bytes', async () => {
  for (const [notice, golden] of GOLDEN) {
    const objects = new Map<string, Uint8Array>();
    await putNotice(memoryStore(objects), notice);
    assert.deepEqual(
      [...objects].map(([name, bytes]) => [name, decodeText(bytes)]),
      [[NAME, golden]],
    );
    const stored = memoryStore(new Map([[NAME, encodeText(golden)]]));
    assert.deepEqual(await readNotice(stored), notice);
  }
});

test('readNotice() finds no branch in a missing, truncated or altered notice', async () => {
  assert.equal(await readNotice(memoryStore(new Map())), null);
  for (const text of ['', '42\n01234', '42\n../../../log\n', '42\nroot\n']) {
    const notice = await readNotice(memoryStore(new Map([[NAME, encodeText(text)]])));
    assert.equal(notice?.branch, null, text);
  }
});
