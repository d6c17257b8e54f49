import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fromHex, toHex } from '../../base/pure/bytes.ts';
import { decodeEntry, decodeState, encodeEntry, encodeState } from './formats.ts';
import { KeptResults } from './kept-results.ts';

test('the binary format of a log entry is unchanged', () => {
  const commands = [{ timeMs: 5, seed: fromHex('aa'), key: '1-a', command: fromHex('bbcc') }];
  const golden = '51524c010501aa03312d6102bbcc';
  assert.equal(toHex(encodeEntry(commands)), golden);
  assert.deepEqual(decodeEntry(fromHex(golden)), commands);
  assert.throws(() => decodeEntry(fromHex(golden.slice(0, -2))), { code: 'corrupt' });
  assert.throws(() => decodeEntry(fromHex('51524c02')), { code: 'wrong-version' });
});

test('the binary format of a state file is unchanged', () => {
  const kept = new KeptResults();
  kept.once('1-a', () => fromHex('dd'));
  const golden = '51524c01cdd81ffb07000103312d6101ddee';
  assert.equal(toHex(encodeState({ applied: 7, kept, snapshot: fromHex('ee') })), golden);
  assert.throws(() => decodeState(fromHex(`${golden}00`), 'state'), { code: 'corrupt' });
});

test('KeptResults rejects a key whose result was evicted, even after a snapshot', () => {
  const before = new KeptResults();
  for (let time = 1; time <= 17; time++) before.once(`${time}-a`, () => new Uint8Array(2 ** 20));
  const { kept } = decodeState(
    encodeState({ applied: 1, kept: before, snapshot: fromHex('') }),
    '',
  );
  assert.equal(
    kept.once('1-a', () => assert.fail()),
    null,
  );
  assert.equal(kept.once('17-a', () => assert.fail())?.length, 2 ** 20);
  assert.equal(kept.once('17-b', () => fromHex('01'))?.length, 1);
});
