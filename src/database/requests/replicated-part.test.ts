import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { replicatedPart } from './replicated-part.ts';

/**
 * Calls `replicatedPart` for the voters `ids`. `have` lists those that have the whole log, and
 * `connected` those that are connected. Each letter is one node id. Node `w` is a witness.
 */
function fractionOf(ids: string, have: string, connected: string): number {
  const members = Array.from(ids, (id) => {
    const role = id === 'w' ? ('witness' as const) : ('voter' as const);
    return { id, incarnation: id, peerAddress: '', clientAddress: '', role, zone: '' };
  });
  const config = { ...EMPTY_CONFIG, voters: Array.from(ids), members };
  return replicatedPart(config, {
    has: (id) => have.includes(id),
    isConnected: (id) => connected.includes(id),
  });
}

test('replicatedPart() counts voters that have the whole log', () => {
  assert.equal(fractionOf('abc', 'a', 'bc'), 1 / 3);
  assert.equal(fractionOf('abc', 'ab', 'bc'), 2 / 3);
  assert.equal(fractionOf('abc', 'abc', ''), 1);
});

test('replicatedPart() counts a witness only if no data node is still catching up', () => {
  assert.equal(fractionOf('abw', 'aw', 'bw'), 1 / 3);
  assert.equal(fractionOf('abw', 'aw', 'w'), 2 / 3);
  assert.equal(fractionOf('abw', 'abw', 'bw'), 1);
});

test('replicatedPart() does not count a witness that lacks the log', () => {
  assert.equal(fractionOf('abw', 'a', 'w'), 1 / 3);
});
