import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Call, checkNames, type Step } from './names-model.ts';

const inTurn = (...steps: Step[]): Call[] =>
  steps.map((step, at) => ({ step, beganMs: 2 * at, endedMs: 2 * at + 1 }));

const START: Step[] = [
  { kind: 'create', name: 'a' },
  { kind: 'write', name: 'a', id: 1 },
  { kind: 'rename', name: 'a', to: 'b' },
];

test('checkNames() refuses a lost write, and a write to a name that is gone', () => {
  assert.equal(checkNames(inTurn(...START, { kind: 'read', name: 'b', ids: [1] })), null);
  assert.match(
    checkNames(inTurn(...START, { kind: 'read', name: 'b', ids: [] })) ?? '',
    /no order/,
  );
  assert.match(checkNames(inTurn(...START, { kind: 'write', name: 'a', id: 2 })) ?? '', /no order/);
});

test('checkNames() lets a call without an answer happen late, but not be undone', () => {
  const drop: Call = { step: { kind: 'drop', name: 'b' }, beganMs: 0, endedMs: Infinity };
  const [present, absent] = (['present', 'absent'] as const).map((kind) => ({
    kind,
    name: 'b',
  })) as [Step, Step];
  assert.equal(checkNames([drop, ...inTurn(...START, present, absent)]), null);
  assert.notEqual(checkNames([drop, ...inTurn(...START, absent, present)]), null);
});
