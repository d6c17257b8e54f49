import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import { describe, type Found, toJson } from './report.ts';

const WHOLE = { damage: null, isUnusable: false };
const OWN = {
  id: 'n1',
  incarnation: 'i',
  cluster: 'c0',
  config: EMPTY_CONFIG,
  isWitness: false,
  lastWriteMs: 1500,
  ends: { 1: { term: 12, index: 1234 } },
};
const FOUND: Found = {
  own: OWN,
  withoutCopy: [2],
  others: [
    { id: 'n2', kind: 'silent' },
    { id: 'n3', kind: 'survivor', logs: { ...OWN, ends: { 1: { term: 12, index: 1235 } } } },
  ],
  decision: { kind: 'recover', archive: 'optional' },
  archive: { kind: 'none' },
  id: 'n1',
  cluster: 'c0',
  members: ['n1', 'n2', 'n3'],
  databases: [
    { group: 0, name: null, last: { index: 7, term: 2 }, ...WHOLE },
    { group: 1, name: 'main', last: { index: 1234, term: 12 }, ...WHOLE },
    { group: 2, name: 'new', last: { index: 1, term: 1 }, ...WHOLE },
    { group: 3, name: 'shop', last: { index: 9, term: 3 }, damage: 'a hole', isUnusable: false },
    { group: 4, name: null, last: { index: 5, term: 3 }, damage: 'no copy', isUnusable: true },
  ].map((database) => ({ ...database, lastWriteMs: database.group === 1 ? 1500 : 0 })),
};

test('describe() lists each database with its last entry and what is wrong with it', () => {
  const text = describe(FOUND);
  assert.match(text, /^Node n1 of cluster c0 \(n1, n2, n3\) has:\n\n/);
  assert.match(text, /^\(list of databases\) +2 +7 +-$/m);
  assert.match(text, /^main +12 +1234 +1970-01-01T00:00:01.500Z$/m);
  assert.match(text, /^new +1 +1 +- +this node has no copy$/m);
  assert.match(text, /^A load, restore or fork without a copy is taken back/m);
  assert.match(text, /^shop +3 +9 +- +log entries may be missing: a hole$/m);
  assert.match(text, /^\(number 4\) +3 +5 +- +CANNOT BE USED: no copy$/m);
  assert.match(text, /^n2 +- +does not answer\nn3 +1970\S+ +has MORE of main$/m);
  assert.match(text, /^The other nodes \(n2, n3\) stop when they meet it/m);
});

test('describe() promises a later comparison of an archive that it cannot read', () => {
  const archive = { kind: 'unchecked', url: 's3://b', reason: 'It does not answer' } as const;
  assert.match(describe({ ...FOUND, archive }), /takes what is newer/);
  assert.doesNotMatch(describe(FOUND), /takes what is newer/);
});

test('toJson() includes the databases and the id of the new cluster', () => {
  const { databases, recovered } = JSON.parse(toJson(FOUND, 'c1')) as {
    readonly databases: readonly unknown[];
    readonly recovered: string;
  };
  assert.equal(recovered, 'c1');
  assert.deepEqual(databases[3], {
    group: 3,
    name: 'shop',
    term: 3,
    index: 9,
    time: null,
    damage: 'a hole',
    usable: true,
  });
});
