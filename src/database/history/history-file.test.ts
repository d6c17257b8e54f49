import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { BlockHead } from './block.ts';
import { checkpointsIn } from './history-file.ts';

function block(kind: BlockHead['kind'], from: number, to: number): BlockHead {
  return { kind, from: { index: from }, to: { index: to } } as BlockHead;
}

test('checkpointsIn() counts entries that a restart has written again behind later ones', () => {
  // A power loss has taken the file with the entries from 10 to 15, and has left the next one.
  const survivor = block('entries', 15, 18);
  const undo = block('undo', 10, 20);
  const startsIn = (...blocks: BlockHead[]) => [...checkpointsIn(blocks)].map(({ index }) => index);
  assert.deepEqual(startsIn(survivor, block('entries', 10, 20), undo), [10]);
  assert.deepEqual(startsIn(survivor, block('entries', 18, 20), undo), []);
});
