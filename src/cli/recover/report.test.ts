import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ownSubject, planOf } from '../../node/recovery/plan.suite.ts';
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
const SUBJECTS = [
  ownSubject('database', 'main', 1),
  { ...ownSubject('database', 'new', 2), state: 'not received' },
] as const;
const FOUND: Found = {
  planned: { plan: planOf({ own: SUBJECTS }), survived: null, newer: [] },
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
  assert.match(text, /^shop +3 +9 +- +log entries may be missing: a hole$/m);
  assert.match(text, /^\(number 4\) +3 +5 +- +CANNOT BE USED: no copy$/m);
  assert.match(text, /^n2 +- +does not answer\nn3 +1970\S+ +has MORE of main$/m);
  assert.match(text, /^The other nodes \(n2, n3\) stop when they meet it/m);
});

test('describe() prints the plan', () => {
  const text = describe(FOUND);
  assert.match(text, /^plan +result +as of +given up$/m);
  assert.match(text, /^database main +continues +1970-01-01T00:00:01.000Z$/m);
  assert.match(text, /^database new +dropped +- +this node has no consistent state of it$/m);
});

test('describe() explains what becomes of a volume without a consistent state', () => {
  const own = [{ ...ownSubject('volume', 'v', 5), state: 'not received' }] as const;
  const textOf = (keepsUnproven: boolean): string =>
    describe({ ...FOUND, planned: { ...FOUND.planned, plan: planOf({ own, keepsUnproven }) } });
  assert.match(textOf(false), /^volume v +left out .*cannot be mounted/ms);
  assert.match(textOf(true), /^volume v +unproven .*files of different times/ms);
});

test('describe() shows both directions if each survivor is ahead', () => {
  const own = { ...OWN, ends: { ...OWN.ends, 3: { term: 3, index: 9 } } };
  const ends = { 1: { term: 12, index: 1235 }, 3: { term: 3, index: 8 } };
  const others = [{ id: 'n3', kind: 'survivor', logs: { ...OWN, ends } }] as const;
  assert.match(describe({ ...FOUND, own, others }), /^n3 .*has MORE of main, and LESS of shop$/m);
});

test('describe() promises a later comparison of an archive that it cannot read', () => {
  const archive = { kind: 'unchecked', url: 's3://b', reason: 'It does not answer' } as const;
  assert.match(describe({ ...FOUND, archive }), /takes what is newer/);
  assert.doesNotMatch(describe(FOUND), /takes what is newer/);
});

test('toJson() includes the databases, the plan and the id of the new cluster', () => {
  const { databases, plan, recovered } = JSON.parse(toJson(FOUND, 'c1')) as {
    readonly databases: readonly unknown[];
    readonly plan: readonly unknown[];
    readonly recovered: string;
  };
  assert.equal(recovered, 'c1');
  assert.deepEqual(plan[0], {
    kind: 'database',
    name: 'main',
    outcome: 'continues',
    time: '1970-01-01T00:00:01.000Z',
    states: [{ group: 1, index: 10 }],
    givenUp: [],
  });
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
