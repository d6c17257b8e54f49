import assert from 'node:assert/strict';
import { test } from 'node:test';

import { notedRestoreLoss } from '../../catalog/archive-notes.ts';
import { beginLog, folderWith, memoryStore, spanNamed } from '../log.suite.ts';
import { Reader } from '../reader.ts';
import { KnownStates } from './exclusive.ts';
import { branchOf } from './read.ts';
import { ROOT } from './records.ts';
import { hasTakenAll, isKept, takenBy } from './taken.ts';

test('isKept() lets only a volume that was taken whole lack its last entries', async () => {
  const { output } = await beginLog(memoryStore(new Map()));
  const branch = branchOf(ROOT, new Reader(output.store));
  const spans = [spanNamed('base', { end: { index: 7, digest: '', clockMs: 7 } })];
  const row = { ...folderWith(spans), begins: 0, runs: { earlier: [], id: 'a' } };
  const cases = [
    [{}, true, 7, true],
    [{}, true, 6, false],
    [row.settings, true, 6, true],
    [row.settings, false, 6, false],
  ] as const;
  for (const [settings, isWhole, last, expected] of cases) {
    branch.manifest.databases['c-1'] = { ...row, settings };
    const taken = { branch, through: 0, isWhole, isLatest: true };
    const found = isKept(taken, new KnownStates([[['a', last]]]));
    assert.equal(found, expected, JSON.stringify([settings, isWhole, last]));
  }
});

test('isKept() is false if the cluster has lost what the branch borrows', async () => {
  const { output } = await beginLog(memoryStore(new Map()));
  const branch = branchOf(ROOT, new Reader(output.store));
  const { manifest } = branch;
  manifest.cluster = 'c';
  manifest.fork = { parent: null, reason: 'restore', sinceMs: 1, cut: {}, added: {} };
  manifest.databases['c-1'] = { ...folderWith([]), settings: {}, inherited: [['a', 7]] };
  const intact = { cluster: 'c', number: '1', at: 'Infinity', whole: 'false' };
  const [, key, value] = notedRestoreLoss('It is as of an earlier time', 1).at(-1);
  const damaged = { ...intact, [key]: value };
  const isKeptWith = (notes, ...states) =>
    isKept(takenBy([branch], notes), new KnownStates(states));
  // The lender may never have had the last entries before the fork.
  assert.equal(isKeptWith(intact, [['a', 6]]), true);
  assert.equal(isKeptWith(intact), false);
  assert.equal(isKeptWith(damaged, [['a', 6]]), false);
  assert.equal(isKeptWith(damaged, [['a', 7]]), true);
});

test('hasTakenAll() does not forget damage, or what an earlier recovery has passed over', () => {
  const comparison = { through: 5, choices: [], losses: [] };
  const first = { takenThrough: null };
  assert.equal(hasTakenAll(comparison, first, [{ kind: 'archive-branch' }]), true);
  assert.equal(hasTakenAll(comparison, first, [{ kind: 'restore-loss' }]), false);
  assert.equal(hasTakenAll(comparison, { takenThrough: 5, hasTakenAll: true }, []), true);
  assert.equal(hasTakenAll(comparison, { takenThrough: 5, hasTakenAll: false }, []), false);
  assert.equal(hasTakenAll(comparison, { takenThrough: 4, hasTakenAll: false }, []), true);
});
