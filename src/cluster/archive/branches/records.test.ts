import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PREDECESSORS_MAX } from '../../../replication/journal/lineage.ts';
import { branchBy, closingBy, damagedBranch, forkFrom } from './branches.suite.ts';
import {
  branchesToRekey,
  type BranchFacts,
  type Closing,
  closingOf,
  isSettled,
  lineOf,
  mergedClosings,
  oldestFirst,
  openIn,
  ROOT,
  successorOf,
} from './records.ts';

const FIRST = branchBy('old', ROOT);
const CLOSING = closingBy('new', 'old');
const SETTLED = { ...CLOSING, settledMs: 200 };

/** The branch `b` of the cluster `new`, which follows the root. */
function next(closing?: Closing): BranchFacts {
  return branchBy('new', 'b', { fork: forkFrom(ROOT, 100), closed: closing && { root: closing } });
}

function idsOf(branches: readonly BranchFacts[]): string {
  return branches.map(({ id }) => id).join(' ');
}

const FATES: Readonly<Record<string, readonly [BranchFacts[], string]>> = {
  'the only branch': [[FIRST], 'open'],
  'a parent that its child has not closed': [[FIRST, next()], 'open'],
  'a closed branch': [[FIRST, next(CLOSING)], 'closed'],
  'a settled branch': [[FIRST, next(SETTLED)], 'settled'],
  'an object after the closing': [[{ ...FIRST, newest: 6 }, next(CLOSING)], 'open'],
  'an object after the dismissal': [[{ ...FIRST, newest: 6 }, next(SETTLED)], 'open'],
  'a branch that has lost closed objects': [[{ ...FIRST, newest: 4 }, next(SETTLED)], 'settled'],
  'a root that another cluster has begun anew': [[branchBy('third', ROOT), next(SETTLED)], 'open'],
  'a closed branch that is damaged since': [[damagedBranch(ROOT), next(CLOSING)], 'closed'],
  'a branch that was closed while damaged': [[FIRST, next(closingBy('new', null))], 'closed'],
  'a closing in a damaged branch': [[FIRST, damagedBranch('b')], 'open'],
  'a dismissal in a later branch': [
    [FIRST, next(CLOSING), branchBy('third', 'c', { closed: { root: SETTLED } })],
    'settled',
  ],
  'a dismissal of fewer objects than a later closing': [
    [
      { ...FIRST, newest: 6 },
      next(SETTLED),
      branchBy('third', 'c', { closed: { root: { ...CLOSING, through: 6 } } }),
    ],
    'closed',
  ],
};

for (const [name, [all, fate]] of Object.entries(FATES))
  test(`closingOf(), openIn() and isSettled() judge ${name}`, () => {
    const [root] = all;
    assert.equal(closingOf(all, root) === null, fate === 'open');
    assert.equal(openIn(all).includes(root), fate === 'open');
    assert.equal(isSettled(all, root), fate === 'settled');
  });

test('closingOf() prefers the first settlement, and then the first closing', () => {
  const late = { ...CLOSING, atMs: 150 };
  const cases = [
    [CLOSING, late],
    [{ ...late, settledMs: 300 }, CLOSING],
    [
      { ...late, settledMs: 200 },
      { ...CLOSING, settledMs: 300 },
    ],
  ];
  for (const closings of cases)
    for (const order of [closings, closings.toReversed()]) {
      const others = order.map((root, at) => branchBy('new', `b${at}`, { closed: { root } }));
      assert.equal(closingOf([FIRST, ...others], FIRST), closings[0]);
    }
});

test('oldestFirst() puts the root first, then damaged branches, and breaks ties by id', () => {
  const at = (id: string, sinceMs: number) => branchBy('c', id, { fork: forkFrom(ROOT, sinceMs) });
  const all = [at('a', 200), at('d', 100), damagedBranch('z'), at('c', 100), FIRST];
  assert.equal(idsOf(oldestFirst(all)), 'root z c d a');
});

test('lineOf() follows the parents, and ends at a lost one or at a cycle', () => {
  const child = (id: string, parent: string | null) =>
    branchBy('c', id, { fork: forkFrom(parent, 1) });
  const all = [
    FIRST,
    child('a', ROOT),
    child('b', 'a'),
    child('sibling', 'a'),
    child('orphan', 'deleted'),
    child('alone', null),
    child('x', 'y'),
    child('y', 'x'),
    damagedBranch('damaged'),
    child('heir', 'damaged'),
  ];
  assert.deepEqual(
    all.map((head) => idsOf(lineOf(all, head))),
    [
      'root',
      'a root',
      'b a root',
      'sibling a root',
      'orphan',
      'alone',
      'x y',
      'y x',
      'damaged',
      'heir damaged',
    ],
  );
});

const TAKEN_BY_0_8 = branchBy('new', ROOT, { replaced: [{ cluster: 'old', atMs: 50 }] });

const SUCCESSORS: Readonly<Record<string, readonly [BranchFacts[], string | null]>> = {
  'an empty archive': [[], null],
  'an open branch': [[FIRST, next()], null],
  'a closed branch': [[FIRST, next(CLOSING)], 'new 100'],
  'a branch that was opened again': [[{ ...FIRST, newest: 6 }, next(CLOSING)], null],
  'a deleted branch': [[next(SETTLED)], 'new 100'],
  'a further open branch of the cluster': [[FIRST, next(CLOSING), branchBy('old', 'c')], null],
  'a branch that the cluster has dismissed itself': [
    [FIRST, next(closingBy('old', 'old', { settledMs: 100 }))],
    null,
  ],
  'the closing of another cluster': [[next(closingBy('new', 'third'))], null],
  'two closed branches': [
    [
      FIRST,
      next(CLOSING),
      branchBy('third', 'd', { closed: { c: closingBy('third', 'old', { atMs: 300 }) } }),
    ],
    'third 300',
  ],
  'a takeover by release 0.8': [[TAKEN_BY_0_8], 'new 50'],
};

for (const [name, [all, expected]] of Object.entries(SUCCESSORS))
  test(`successorOf() judges ${name}`, () => {
    const found = successorOf(all, 'old');
    assert.equal(found && `${found.by} ${found.atMs}`, expected);
  });

test('mergedClosings() repeats the closings that hold, except that of the keeper', () => {
  const closed = { b: closingBy('third', 'new') };
  const all = [FIRST, next(SETTLED), branchBy('third', 'c', { closed })];
  assert.deepEqual(mergedClosings(all, 'c'), { root: SETTLED, ...closed });
  assert.deepEqual(mergedClosings(all, 'b'), { root: SETTLED });
  assert.deepEqual(mergedClosings(all.with(0, { ...FIRST, newest: 6 }), 'c'), closed);
});

test('mergedClosings() keeps all present branches, and the last of the deleted ones', () => {
  const gone = Array.from(
    { length: PREDECESSORS_MAX + 2 },
    (_, at) => [`gone${at}`, { ...SETTLED, atMs: 1000 - at }] as const,
  );
  const keeper = branchBy('new', 'b', { closed: { ...Object.fromEntries(gone), root: CLOSING } });
  assert.deepEqual(mergedClosings([FIRST, keeper], 'b'), {
    ...Object.fromEntries(gone.slice(0, PREDECESSORS_MAX)),
    root: CLOSING,
  });
});

test("branchesToRekey() spares other clusters' branches while one of them may be in use", () => {
  const third = branchBy('third', 'c', { fork: forkFrom('b', 300), closed: { root: SETTLED } });
  const cases = [
    [[FIRST, next()], 'old', 0, 'root b'],
    [[FIRST, next()], 'new', 200, 'b'],
    [[FIRST, next(CLOSING)], 'new', 100, 'b'],
    [[FIRST, next(CLOSING)], 'new', 101, 'root b'],
    [[FIRST, next(CLOSING), third], 'new', 101, 'root b c'],
    [[FIRST, next(CLOSING), third], 'third', 999, 'c'],
  ] as const;
  for (const [all, cluster, answeredMs, expected] of cases)
    assert.equal(idsOf(branchesToRekey(all, cluster, answeredMs)), expected);
});
