import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KeptDatabase } from '../../replication/host/survivor.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import type { Member } from '../../replication/raft/config.ts';
import { catalogOf } from '../catalog/contents.ts';
import type { Recovery } from './recovery.ts';
import { asArchiveOwner, remainsOf, survivedOf } from './surviving-data.ts';

/** A catalog with the group 1, whose first state is at the index 5. */
function catalogWith(settings: object) {
  const row = { id: 1, name: 'a', lineage: 1, begins: 5, settings: JSON.stringify(settings) };
  return catalogOf({ databases: [row], operations: [] });
}

function kept(index: number, isUnusable = false): KeptDatabase[] {
  return [
    { group: 0, name: null, last: { term: 1, index: 3 }, lastWriteMs: 50, isUnusable: false },
    { group: 1, name: 'a', last: { term: 2, index }, lastWriteMs: 70, isUnusable },
  ] as KeptDatabase[];
}

function nodeAs(role: Member['role']) {
  const members = [
    { id: 'a', role },
    { id: 'b', role: 'witness' },
  ] as Member[];
  return { id: 'a', incarnation: 'a', cluster: 'c', config: { ...EMPTY_CONFIG, members } };
}

const catalog = catalogWith({});

test('remainsOf() claims no entries of a database that the node cannot use', () => {
  const endOf = (databases: KeptDatabase[]) =>
    remainsOf(nodeAs('voter'), catalog, databases).own.ends[1];
  assert.deepEqual(endOf(kept(9)), { term: 2, index: 9 });
  assert.deepEqual(endOf(kept(9, true)), { term: 0, index: 0 });
});

test('remainsOf() calls a witness bare if it lacks a database, or the cluster has a volume', () => {
  const withVolume = catalogWith({ volume: 'v' });
  assert.equal(remainsOf(nodeAs('witness'), catalog, kept(9)).isBareWitness, false);
  assert.equal(remainsOf(nodeAs('witness'), catalog, kept(9, true)).isBareWitness, true);
  assert.equal(remainsOf(nodeAs('witness'), withVolume, kept(9)).isBareWitness, true);
  assert.equal(remainsOf(nodeAs('voter'), withVolume, kept(9, true)).isBareWitness, false);
});

test('survivedOf() counts a copy only if it is usable and has its first state', () => {
  const logOf = (databases: KeptDatabase[]) =>
    survivedOf({ catalog, notes: { cluster: 'c' } }, databases, null)?.logs[1];
  const named = { name: 'a', lineage: 1 };
  assert.deepEqual(logOf(kept(5)), { ...named, hasCopy: true, index: 5, clockMs: 70 });
  assert.deepEqual(logOf(kept(4)), { ...named, hasCopy: false, index: 4, clockMs: 70 });
  assert.deepEqual(logOf(kept(5, true)), { ...named, hasCopy: false, index: 0, clockMs: 0 });
});

test('survivedOf() keeps the ends from before a recovery until the archive is taken over', () => {
  const survived = JSON.stringify(survivedOf({ catalog, notes: { cluster: 'c' } }, kept(5), null));
  const indexUnder = (cluster: string) =>
    survivedOf({ catalog, notes: { cluster, survived } }, kept(1000), null)?.logs[1]?.index;
  assert.equal(indexUnder('c'), 5);
  assert.equal(indexUnder('recovered'), 1000);
});

test('survivedOf() describes a node that missed the first upload of its cluster', () => {
  const survived = JSON.stringify(survivedOf({ catalog, notes: { cluster: 'b' } }, kept(5), null));
  for (const notes of [{}, { cluster: 'b', number: '7' }, { cluster: 'b', survived }]) {
    const first = survivedOf(asArchiveOwner({ catalog, notes }, 'c'), kept(9), null);
    assert.equal(first?.cluster, 'c');
    assert.equal(first.logs[1]?.index, 9);
    const interrupted = { survived: first } as Recovery;
    assert.equal(survivedOf({ catalog, notes }, kept(1000), interrupted), first);
  }
});
