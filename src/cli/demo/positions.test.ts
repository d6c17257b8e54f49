import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Sfc32 } from '../../base/pure/prng.ts';
import { drawMember, type Position, positionsOf } from './positions.ts';

test('drawMember() picks every chain position within four calls, in random order', () => {
  const order = ['a', 'b', 'c', 'd', 'e'];
  const chain = { epoch: 1, order, joining: [], minimum: 2, coordinator: 'c' };
  const firsts = new Set<string | undefined>();
  for (let seed = 0; seed < 50; seed++) {
    const [due, random] = [new Set<Position>(), new Sfc32(seed, 0)];
    const ids = Array.from({ length: 4 }, () => drawMember(chain, due, random));
    for (const id of ['a', 'c', 'e']) assert.ok(ids.includes(id));
    firsts.add(ids[0]);
  }
  assert.equal(firsts.size, 5);
  assert.deepEqual(
    order.map((id) => positionsOf(id, chain).join()),
    ['head', 'middle', 'middle,coordinator', 'middle', 'tail'],
  );
});
