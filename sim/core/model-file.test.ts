import assert from 'node:assert/strict';
import { test } from 'node:test';

import { decodeState, encodeState, pageOf } from './model-file.ts';

const cells = new Map(Array.from({ length: 40 }, (_, at) => [`r/k${at}`, at * 7] as const));
const bytes = encodeState({ index: 9, digest: 'abcdef01', cells, damaged: new Map() });

test('decodeState() is the inverse of encodeState()', () => {
  assert.deepEqual(decodeState(bytes), {
    index: 9,
    digest: 'abcdef01',
    cells: new Map([...cells].sort(([a], [b]) => pageOf(a) - pageOf(b))),
    damaged: new Map(),
  });
});

test('decodeState() finds every flipped bit, wherever it is', () => {
  for (let at = 0; at < bytes.length * 8; at++) {
    const flipped = Uint8Array.from(bytes);
    flipped[at >> 3] = (flipped[at >> 3] ?? 0) ^ (1 << (at & 7));
    const found = decodeState(flipped);
    assert(found.damaged.size > 0, `bit ${at}`);
    for (const [cell, value] of cells) {
      if (!found.damaged.has(pageOf(cell))) assert.equal(found.cells.get(cell), value, `bit ${at}`);
    }
  }
});

test('pages stay damaged when the file header is corrupted', () => {
  const flipped = Uint8Array.from(bytes);
  flipped[15] = (flipped[15] ?? 0) ^ 1;
  const found = decodeState(flipped);
  const next = decodeState(encodeState({ ...found, index: 12 }));
  assert.equal(next.index, 12);
  assert.deepEqual([...next.damaged.keys()], [...found.damaged.keys()]);
  assert.equal(next.cells.size, 0);
});
