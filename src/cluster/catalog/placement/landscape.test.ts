import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import type { Member } from '../../../replication/raft/config.ts';
import { catalogOf } from '../contents.ts';
import { Landscape } from './landscape.ts';
import { firstPlacement, movingTo, type Placement } from './placement.ts';

/** The nodes `a`, `b` and `gone`, a witness, and a database of 100 bytes. `b` has room for 40. */
function landscapeWith(placement: Placement | null, receivedBytes = 0) {
  const catalog = catalogOf({ operations: [], departures: [{ incarnation: 'gone' }] });
  const roles = { a: 'voter', b: 'standby', gone: 'voter', w: 'witness' };
  const landscape = new Landscape(catalog, {
    members: Object.entries(roles).map(([id, role]) => ({ id, incarnation: id, role }) as Member),
    isPresent: () => true,
    lost: new Set(),
    sick: new Set(),
    freeBytes: new Map([['b', FREE_BYTES.growth + 40]]),
    sizes: new Map([[1, 100]]),
    received: new Map([['b', new Map([[1, receivedBytes]])]]),
    verdicts: new Map(),
  });
  const record = catalog.databases.get(1) ?? assert.fail();
  return { landscape, need: landscape.needOf({ ...record, placement }) };
}

test('neither a witness nor a node that has departed is eligible for a copy', () => {
  const { landscape } = landscapeWith(null);
  assert.deepEqual(
    landscape.eligible.map(({ id }) => id),
    ['a', 'b'],
  );
});

test('a database without a placement is on all members but a witness', () => {
  assert.deepEqual(landscapeWith(null).need.holders, ['a', 'b', 'gone']);
});

test('a node needs room only for the part of a copy that has not arrived', () => {
  const fits = (receivedBytes: number): boolean => {
    const { landscape, need } = landscapeWith(
      movingTo(firstPlacement(['a']), ['b']),
      receivedBytes,
    );
    return landscape.hasRoom('b', need);
  };
  assert.deepEqual([59, 60].map(fits), [false, true]);
});
