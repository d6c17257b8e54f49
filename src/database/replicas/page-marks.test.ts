import assert from 'node:assert/strict';
import { test } from 'node:test';

import { toHex } from '../../base/pure/bytes.ts';
import { MARKED_PAGES_MAX, PageMarks } from './page-marks.ts';
import { revisionOf } from './revision.ts';

const CHECKPOINT = { index: 9, digest: Uint8Array.of(0xab, 0xcd) };

function sample(): Uint8Array {
  const marks = new PageMarks(3);
  marks.add(
    new Map([
      [2, 5],
      [300, 8],
    ]),
  );
  marks.hold({ index: 4, digest: 'ef' });
  return marks.encode(CHECKPOINT);
}

test('the formats of marks and revisions are stable', () => {
  assert.equal(toHex(sample()), '25285e01010902abcd03020205ac0208010402656601');
  assert.equal(
    revisionOf('cluster 1', 'ef', { index: 4, pageCount: 2 }),
    '1.4.2.719fe9f7909d4acfae53d5e129ffacf8',
  );
});

test('decode() accepts only intact marks of the same checkpoint', () => {
  const bytes = sample();
  const marks = PageMarks.decode(bytes, CHECKPOINT);
  assert.deepEqual([marks?.since, marks?.after(5), marks?.digestAt(4)], [3, [300], 'ef']);
  assert.equal(PageMarks.decode(bytes, { ...CHECKPOINT, index: 10 }), null);
  assert.equal(PageMarks.decode(bytes, { ...CHECKPOINT, digest: Uint8Array.of(1, 2) }), null);
  for (let at = 0; at < bytes.length; at++) {
    assert.equal(PageMarks.decode(bytes.subarray(0, at), CHECKPOINT), null);
    assert.equal(PageMarks.decode(bytes.with(at, (bytes[at] ?? 0) ^ 1), CHECKPOINT), null);
  }
});

test('add() beyond its limit no longer claims to know the oldest changes', () => {
  const marks = new PageMarks(0);
  marks.add(new Map(Array.from({ length: MARKED_PAGES_MAX + 2 }, (_, at) => [at + 1, at + 10])));
  assert.equal(marks.since, 11);
  assert.equal(marks.after(marks.since).length, MARKED_PAGES_MAX);
});
