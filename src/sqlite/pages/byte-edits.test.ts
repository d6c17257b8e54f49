import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runTask } from '../../base/disk/task.ts';
import { equalBytes } from '../../base/pure/bytes.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { EditedBytes, findEdits } from './byte-edits.ts';
import { clock, settle } from './state.suite.ts';

function editsOf(earlier: Uint8Array, bytes: Uint8Array): Uint8Array {
  return settle((done) => runTask(findEdits(earlier, bytes, clock), { cancelled: false }, done));
}

test('EditedBytes follows any series of edits, whose size is about that of the changes', () => {
  const random = new Sfc32(1, 0);
  for (const size of [0, 31, 33, 1000, 300_000])
    for (const values of size > 1000 ? [256] : [1, 2, 256]) {
      const draw = (length: number) => new Uint8Array(length).map(() => below(random, values));
      let bytes: Uint8Array = draw(size);
      const edited = new EditedBytes(bytes);
      for (let round = 0; round < 40; round++) {
        const earlier = bytes;
        for (let change = 0; change < round; change++) {
          const at = below(random, bytes.length + 1);
          const rest = bytes.subarray(at + below(random, 50));
          bytes = Buffer.concat([bytes.subarray(0, at), draw(below(random, 50)), rest]);
        }
        const edits = editsOf(earlier, bytes);
        edited.apply(edits);
        assert(equalBytes(edited.join(), bytes), `round ${round} of ${size} bytes differs`);
        assert(edits.length < 150 * (round + 1), `${edits.length} bytes for ${round} changes`);
      }
    }
});
