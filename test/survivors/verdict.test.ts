import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { PrintedPlanEntry, StartedCopy } from './recovery.ts';
import { type CopyFacts, verdictOn } from './verdict.ts';

/** A recovered copy. The node's last write and the plan's time are those of steps. */
interface JudgedCase {
  readonly state: string;
  readonly lastWrite: number;
  readonly plan: readonly [outcome: PrintedPlanEntry['outcome'], step: number] | null;
  readonly losses: readonly string[];
  readonly hasPinGivenWay: boolean;
}

const WENT_BACK = ['The volume shop went back'];
const NOT_WHOLE = ['The volume shop has no whole moment left'];

const FACTS: CopyFacts = {
  steps: Array.from({ length: 10 }, (_, step) => ({
    state: `step ${step}`,
    beganMs: 1000 * step,
    endedMs: 1000 * step + 100,
    isDurable: true,
  })),
  takenMs: 7500,
  caughtUpStep: 2,
  caughtUpForks: [],
  forks: [],
  hasPinGivenWay: false,
};

const CASES: readonly (readonly [string, string, Partial<JudgedCase>])[] = [
  ['right', 'a volume continues', {}],
  ['right', 'a loss is planned and reported', { plan: ['goes back', 4], losses: WENT_BACK }],
  ['right', 'a release has no plan', { plan: null }],
  ['mixed, silent', 'no step has the state', { state: 'other' }],
  ['mixed, silent', 'the state is later than the copy', { state: 'step 9' }],
  ['mixed, silent', 'the pin gave way silently', { state: 'other', hasPinGivenWay: true }],
  ['mixed, reported', 'a loss admits the mix', { state: 'other', losses: NOT_WHOLE }],
  ['older', 'the state precedes the catch-up', { state: 'step 1' }],
  ['older', 'the volume is left out', { plan: ['left out', 4], losses: NOT_WHOLE }],
  ['differs from plan', 'the planned time is early', { plan: ['continues', 3] }],
  ['differs from plan', 'the planned time is late', { plan: ['continues', 6] }],
  ['differs from plan', 'a volume continues without a write', { lastWrite: 6 }],
  ['differs from plan', 'a whole volume is unproven', { plan: ['unproven', 4] }],
  ['false report', 'a planned loss is not reported', { plan: ['goes back', 4] }],
  ['false report', 'an evident loss is not reported', { plan: null, lastWrite: 6 }],
  ['false report', 'a volume continues with a loss', { losses: WENT_BACK }],
  ['false report', 'a whole volume is doubted', { plan: null, losses: NOT_WHOLE }],
  [
    'pin gave way',
    'the node and the command admit it',
    { state: 'other', plan: ['unproven', 4], losses: NOT_WHOLE, hasPinGivenWay: true },
  ],
];

for (const [expected, when, differences] of CASES)
  test(`verdictOn() says "${expected}" when ${when}`, () => {
    const usual = { state: 'step 4', lastWrite: 4, losses: [], hasPinGivenWay: false };
    const judged: JudgedCase = { ...usual, plan: ['continues', 4], ...differences };
    const { hasPinGivenWay } = judged;
    assert.equal(verdictOn(copyOf(judged), { ...FACTS, hasPinGivenWay }).kind, expected);
  });

test('verdictOn() accepts a missing fork only if it came after the last catch-up', () => {
  const copy = copyOf({ state: 'step 4', lastWrite: 4, plan: null, losses: [] });
  const facts = { ...FACTS, forks: [{ name: 'fork1', state: 'step 1' }] };
  assert.equal(verdictOn(copy, facts).kind, 'right');
  assert.equal(verdictOn(copy, { ...facts, caughtUpForks: ['fork1'] }).kind, 'older');
  const volumes = { ...copy.volumes, fork1: { kind: 'read', state: 'step 0' } } as const;
  assert.equal(verdictOn({ ...copy, volumes }, facts).kind, 'mixed, silent');
});

function copyOf(judged: Omit<JudgedCase, 'hasPinGivenWay'>): StartedCopy {
  const { state, lastWrite, plan, losses } = judged;
  const timeOf = (step: number): string => new Date(1000 * step + 50).toISOString();
  const printed: StartedCopy['printed'] = {
    databases: [{ name: 'orders', time: timeOf(lastWrite) }],
    ...(plan !== null && {
      plan: [{ kind: 'volume', name: 'shop', outcome: plan[0], time: timeOf(plan[1]) }],
    }),
  };
  return { kind: 'started', printed, volumes: { shop: { kind: 'read', state } }, losses };
}
