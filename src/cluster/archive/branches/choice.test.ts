import assert from 'node:assert/strict';
import { test } from 'node:test';

import { branchBy, closingBy, damagedBranch, forkFrom } from './branches.suite.ts';
import { chooseBranch, type Claimant, predecessorsIn } from './choice.ts';
import { type BranchFacts, ROOT } from './records.ts';

const OWN = branchBy('me', ROOT);
const OLD = branchBy('old', ROOT);
const EARLY = branchBy('me', 'a', { fork: forkFrom(ROOT, 100) });
const LATE = branchBy('me', 'b', { fork: forkFrom(ROOT, 200) });

/** A drill, which has closed five log objects of the root. */
const DRILL = branchBy('drill', 'd', { closed: { root: closingBy('drill', 'me') } });

const AT_ROOT = { noted: ROOT };
const RESTORED = { notes: { cluster: 'old' } };

const CASES: Readonly<Record<string, readonly [BranchFacts[], Partial<Claimant>, string]>> = {
  'an empty place': [[], {}, ROOT],
  'an emptied place': [[], { noted: 'a' }, ROOT],
  'its own root': [[OWN], AT_ROOT, ROOT],
  'its own root, of which its catalog has no note': [[OWN], {}, ROOT],
  "another cluster's root": [[OLD], {}, 'foreign'],
  "another cluster's root in place of its own": [[OLD], AT_ROOT, 'foreign'],
  'the root from which it was restored': [[OLD], RESTORED, 'new'],
  'the root of an earlier predecessor': [
    [OLD],
    { notes: { cluster: 'lost', predecessors: 'first,old' } },
    'new',
  ],
  'the root of the cluster from which it was separated': [
    [OLD],
    { notes: { writer: 'old', predecessors: 'old' } },
    'foreign',
  ],
  'the branch that it has begun after a restore': [[OLD, EARLY], RESTORED, 'a'],
  'the noted one of its open branches': [[OWN, EARLY, LATE], { noted: 'a' }, 'a'],
  'the last of its open branches, without a note': [[LATE, OWN, EARLY], {}, 'b'],
  'its open branch, although the noted one is closed': [[OWN, DRILL, EARLY], AT_ROOT, 'a'],
  'its branch that a drill has closed': [[OWN, DRILL], AT_ROOT, ROOT],
  'its closed branch that has lost objects': [[{ ...OWN, newest: 4 }, DRILL], AT_ROOT, 'new'],
  'a place from which its branch was deleted': [[DRILL], AT_ROOT, 'new'],
  'its only branch, which is damaged': [[damagedBranch('a')], { noted: 'a' }, 'a'],
  'its damaged branch, whose fork is lost': [
    [OLD, damagedBranch('a')],
    { noted: 'a', notes: { cluster: 'me', predecessors: 'old' } },
    'new',
  ],
  'a damaged branch that it has not noted': [[damagedBranch(ROOT)], {}, 'foreign'],
  'its branch beside a damaged one': [[damagedBranch(ROOT), EARLY], { noted: 'a' }, 'a'],
};

for (const [name, [all, claimant, expected]] of Object.entries(CASES))
  test(`chooseBranch() judges ${name}`, () => {
    const choice = chooseBranch(all, { cluster: 'me', noted: null, notes: {}, ...claimant });
    assert.equal(choice.kind === 'own' ? choice.id : choice.kind, expected);
  });

test('predecessorsIn() names each cluster once, oldest first', () => {
  assert.deepEqual(predecessorsIn({}), []);
  assert.deepEqual(predecessorsIn({ cluster: '', writer: '', predecessors: '' }), []);
  assert.deepEqual(predecessorsIn({ cluster: 'c', writer: 'c' }), ['c']);
  const notes = { cluster: 'd', writer: 'c', predecessors: 'a,b' };
  assert.deepEqual(predecessorsIn(notes), ['a', 'b', 'c', 'd']);
});
