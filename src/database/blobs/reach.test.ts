import assert from 'node:assert/strict';
import { test } from 'node:test';

import { BlobClaims, compactionPointOf, isNamedBy } from './reach.ts';

const refOf = (id: string) => ({ id, length: 10, sum: 0 });

test('isNamedBy() keeps a blob while a kept state may be older than its death', () => {
  const cases: [live: number, died: number | null, oldest: number, isNamed: boolean][] = [
    [1, null, 20, true],
    [0, 15, 1, true],
    [0, 15, 14, true],
    [0, 15, 15, false],
    [0, 15, 20, false],
    [0, null, 19, true],
    [0, null, 20, false],
  ];
  for (const [live, died, oldest, isNamed] of cases) {
    const row = { ...refOf('a'), live, born: 5, died };
    assert.equal(isNamedBy(row, { oldest, newest: 20 }), isNamed, `${live}, ${died}, ${oldest}`);
  }
});

test('compactionPointOf() gives up only old entries that alone keep a blob', () => {
  // Each letter is an entry, from index 1 on, that appends 10 bytes to that blob. `-` appends none.
  const cases: [log: string, kept: string, trailingBytes: number, point: number | null][] = [
    ['', '', 0, null],
    ['abc', '', 0, 3],
    ['abc', '', 10, 2],
    ['abc', '', 11, 1],
    ['abc', '', 30, null],
    ['abc', 'abc', 0, null],
    ['abc', 'bc', 0, 1],
    ['baa', '', 10, 1],
    ['aaa', '', 10, null],
    ['ab--', '', 10, 1],
    ['ab--', '', 0, 2],
  ];
  for (const [log, kept, trailingBytes, point] of cases) {
    const uses = log.split('').map((id, after) => {
      const refs = id === '-' ? [] : [refOf(id)];
      return { index: after + 1, after, bytes: 10 * refs.length, refs };
    });
    const found = compactionPointOf(uses, (id) => kept.includes(id), trailingBytes);
    assert.equal(found, point, `${log}, ${kept}, ${trailingBytes}`);
  }
});

test('BlobClaims ends a claim when its last transaction is applied or overtaken', () => {
  const cases: [claimed: number[], applied: number[], stays: boolean][] = [
    [[0], [], true],
    [[5], [4], true],
    [[5], [5], false],
    [[5], [9, 4], false],
    [[5, 7], [5], true],
    [[7, 5], [5], true],
  ];
  for (const [claimed, applied, stays] of cases) {
    const claims = new BlobClaims();
    for (const after of claimed) claims.add(1, { after, refs: [refOf('a')] });
    for (const after of applied) claims.noteApplied(1, [{ after }]);
    assert.ok(claims.has('a'), 'a round may rely on the claim until the next one reads the log');
    claims.settle(1);
    assert.equal(claims.has('a'), stays, JSON.stringify({ claimed, applied }));
  }
});

test('BlobClaims keeps the groups of a volume apart', () => {
  const claims = new BlobClaims();
  claims.add(1, { after: 5, refs: [refOf('a')] });
  claims.noteApplied(2, [{ after: 9 }]);
  for (const group of [1, 2]) claims.settle(group);
  claims.forget(2);
  assert.ok(claims.has('a'));
  claims.forget(1);
  assert.ok(!claims.has('a'));
});
