import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { Histogram } from '../../base/pure/histogram.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { Entry } from '../raft/entry.ts';
import { describe } from './group.suite.ts';
import { Proposals } from './proposals.ts';

const commits = new Histogram();

function makeProposals(): Proposals {
  return new Proposals({ clock: new ManualClock(), commits });
}

function entryAt(index: number, term: number): Entry {
  return { index, term, kind: 'normal', data: NO_BYTES };
}

/**
 * Registers one executed command for each of `results`. The commands are answered when the log
 * entry `at` is applied. Returns an array that collects their outcomes.
 */
function executed(
  proposals: Proposals,
  at: { readonly index: number; readonly term: number; readonly deadline?: number },
  ...results: readonly string[]
): string[] {
  const { index, term, deadline = 1000 } = at;
  const outcomes: string[] = [];
  const waiters = results.map((result) => ({
    result: encodeText(result),
    deadline,
    done: (outcome: Parameters<typeof describe>[0]) => outcomes.push(describe(outcome)),
  }));
  proposals.accepted(waiters, index, term);
  return outcomes;
}

/** Queues a command without executing it. Returns an array that collects its outcomes. */
function waiting(proposals: Proposals, deadline = 1000): string[] {
  const outcomes: string[] = [];
  const done = (outcome: Parameters<typeof describe>[0]): void => {
    outcomes.push(describe(outcome));
  };
  proposals.push({ run: null, deadline, done });
  return outcomes;
}

test('applied() answers each command of the entry with its own result', () => {
  const proposals = makeProposals();
  const outcomes = executed(proposals, { index: 5, term: 2 }, 'one', 'two');
  assert.equal(proposals.outstanding, 2);
  proposals.applied(entryAt(4, 2));
  proposals.applied(entryAt(5, 2));
  proposals.applied(entryAt(5, 2));
  assert.deepEqual(outcomes, ['applied one', 'applied two']);
  assert.equal(proposals.outstanding, 0);
});

test('applied() reports a command as superseded if a later leader overwrote its entry', () => {
  const proposals = makeProposals();
  const outcomes = executed(proposals, { index: 5, term: 2 }, 'one');
  proposals.applied(entryAt(5, 3));
  assert.deepEqual(outcomes, ['superseded']);
});

test('take() returns queued commands in order, starting with those put back', () => {
  const proposals = makeProposals();
  for (const deadline of [1, 2, 3]) waiting(proposals, deadline);
  const taken = proposals.take();
  waiting(proposals, 4);
  proposals.putBack(taken.slice(1));
  assert.equal(proposals.waiting, 3);
  assert.deepEqual(
    proposals.take().map(({ deadline }) => deadline),
    [2, 3, 4],
  );
  assert.equal(proposals.waiting, 0);
});

test('expire() reports an unknown outcome, and a late commit sends no second answer', () => {
  const proposals = makeProposals();
  const outcomes = executed(proposals, { index: 5, term: 2, deadline: 100 }, 'one');
  proposals.expire(99);
  assert.equal(outcomes.length, 0);
  proposals.expire(100);
  proposals.applied(entryAt(5, 2));
  assert.deepEqual(outcomes, ['unknown']);
  assert.equal(proposals.outstanding, 0);
});

test('expire() rejects commands that were not executed in time', () => {
  const proposals = makeProposals();
  const [late, patient] = [waiting(proposals, 100), waiting(proposals, 200)];
  proposals.expire(100);
  assert.deepEqual([late, patient, proposals.waiting], [['refused busy'], [], 1]);
});

test('bound() shortens deadlines when leadership ends, and never extends them', () => {
  const proposals = makeProposals();
  const early = executed(proposals, { index: 5, term: 2, deadline: 50 }, 'one');
  const late = executed(proposals, { index: 6, term: 2, deadline: 5000 }, 'two');
  proposals.bound(100);
  proposals.expire(60);
  assert.deepEqual([early, late], [['unknown'], []]);
  proposals.expire(100);
  assert.deepEqual(late, ['unknown']);
});

test('the limit set by bound() is lifted when this node is the leader again', () => {
  const proposals = makeProposals();
  const former = executed(proposals, { index: 5, term: 2 }, 'one');
  proposals.bound(100);
  executed(proposals, { index: 7, term: 4 }, 'two');
  proposals.expire(999);
  assert.deepEqual(former, []);
  proposals.expire(1000);
  assert.deepEqual(former, ['unknown']);
});

test('skipped() reports an unknown outcome only for entries that a snapshot covered', () => {
  const proposals = makeProposals();
  const covered = executed(proposals, { index: 5, term: 2 }, 'one');
  const beyond = executed(proposals, { index: 6, term: 2 }, 'two');
  proposals.skipped(5);
  assert.deepEqual([covered, beyond], [['unknown'], []]);
});

test('close() rejects queued commands and reports an unknown outcome for the rest', () => {
  const proposals = makeProposals();
  const known = executed(proposals, { index: 5, term: 2 }, 'one');
  const inbox = waiting(proposals);
  proposals.close();
  assert.deepEqual([known, inbox], [['unknown'], ['refused stopping']]);
});

test('accepted() answers commands from an earlier term that wait at the same index', () => {
  const proposals = makeProposals();
  const first = executed(proposals, { index: 5, term: 2 }, 'one');
  const third = executed(proposals, { index: 5, term: 4 }, 'two');
  assert.deepEqual(first, ['unknown']);
  proposals.applied(entryAt(5, 4));
  assert.deepEqual([first, third], [['unknown'], ['applied two']]);
  assert.equal(proposals.outstanding, 0);
});
