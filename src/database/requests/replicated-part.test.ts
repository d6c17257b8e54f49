import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { type ReplicatedPart, replicatedPart } from './replicated-part.ts';

/**
 * Calls `replicatedPart` for the voters `ids`. `have` lists those that have the whole log, and
 * `connected` those that are connected. Each letter is one node id. Node `w` is a witness.
 */
function partOf(ids: string, have: string, connected: string, needsData = false): ReplicatedPart {
  const members = Array.from(ids, (id) => {
    const role = id === 'w' ? ('witness' as const) : ('voter' as const);
    return { id, incarnation: id, peerAddress: '', clientAddress: '', role, zone: '' };
  });
  const config = { ...EMPTY_CONFIG, voters: Array.from(ids), members };
  return replicatedPart(config, {
    needsData,
    has: (id) => have.includes(id),
    isConnected: (id) => connected.includes(id),
  });
}

test('replicatedPart() counts voters that have the whole log', () => {
  assert.equal(partOf('abc', 'a', 'bc'), 'minority');
  assert.equal(partOf('abc', 'ab', 'bc'), 'majority');
  assert.equal(partOf('abc', 'abc', ''), 'all connected');
});

test('replicatedPart() needs an absent voter only for a majority', () => {
  assert.equal(partOf('abc', 'ab', 'b'), 'all connected');
  assert.equal(partOf('abc', 'a', ''), 'minority');
  assert.equal(partOf('abcd', 'ab', 'b'), 'minority');
});

test('replicatedPart() counts a witness in place of a data node, unless the data is needed', () => {
  assert.equal(partOf('abw', 'aw', 'bw', true), 'minority');
  assert.equal(partOf('abw', 'aw', 'w', true), 'minority');
  assert.equal(partOf('abw', 'aw', 'bw'), 'majority');
  assert.equal(partOf('abw', 'aw', 'w'), 'all connected');
  assert.equal(partOf('abw', 'abw', 'bw'), 'all connected');
});

test('replicatedPart() does not count a witness that lacks the log', () => {
  assert.equal(partOf('abw', 'a', 'w'), 'minority');
});
