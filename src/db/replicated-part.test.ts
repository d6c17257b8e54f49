import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import { replicatedPart } from './replicated-part.ts';

/** Calls `replicatedPart` for the voters `ids`, where `w` is a witness. */
function partOf(ids: string, have: string, connected: string): number {
  const members = Array.from(ids, (id) => {
    const role = id === 'w' ? ('witness' as const) : ('voter' as const);
    return { id, incarnation: id, peerAddress: '', clientAddress: '', role, zone: '' };
  });
  const config = { ...EMPTY_CONFIG, voters: Array.from(ids), members };
  return replicatedPart(config, {
    has: (id) => have.includes(id),
    isThere: (id) => connected.includes(id),
  });
}

test('replicatedPart() counts voters that have everything', () => {
  assert.equal(partOf('abc', 'a', 'bc'), 1 / 3);
  assert.equal(partOf('abc', 'ab', 'bc'), 2 / 3);
  assert.equal(partOf('abc', 'abc', ''), 1);
});

test('replicatedPart() counts a witness only if no data node is still catching up', () => {
  assert.equal(partOf('abw', 'aw', 'bw'), 1 / 3);
  assert.equal(partOf('abw', 'aw', 'w'), 2 / 3);
  assert.equal(partOf('abw', 'abw', 'bw'), 1);
});
