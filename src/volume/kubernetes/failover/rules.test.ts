import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MachineFacts, PodFacts } from './facts.ts';
import { type FailoverFacts, type FailoverStep, failoverSteps } from './rules.ts';

/** How a case differs from three healthy machines, as `a` sees them, with one pod on `a`. */
interface Case extends Partial<FailoverFacts> {
  readonly a?: Partial<MachineFacts>;
  readonly b?: Partial<MachineFacts>;
  readonly c?: Partial<MachineFacts>;
  readonly pod?: Partial<PodFacts>;
}

const POD: PodFacts = {
  key: { namespace: 'shop', name: 'web', uid: 'uid' },
  machine: 'a',
  controller: 'ReplicaSet',
  lineage: 'web',
  optsOut: false,
  writesOtherVolume: false,
  exclusiveVolume: null,
  isFinished: false,
  graceSeconds: null,
  mount: 'live',
};

const BARE = { isLabelled: false };
const OLD = { driver: { generation: 1, isStopping: false } };
const NEW = { driver: { generation: 2, isStopping: false } };
const DEAD = { mount: 'dead' } as const;
const SHARED = { writesOtherVolume: true };
const DISK = { ...SHARED, exclusiveVolume: 'disk' };
const UNFIT: Case = { state: 'unfit', a: BARE };
const STOPPING: Case = { state: 'stopping', a: BARE };
const ROLLOUT: Case = { isEvacuating: true, b: NEW };

const CASES: readonly (readonly [what: string, given: Case, steps: string])[] = [
  ['leaves a healthy cluster alone', {}, ''],
  ['labels a fit node', { a: BARE }, 'label a'],
  ['labels no other node', { b: BARE }, ''],
  ['keeps the label during an election', { state: 'unsure', present: null }, ''],
  ['gives no label during a start', { state: 'unsure', a: BARE }, ''],
  ['unlabels an unfit node before its pods go', { state: 'unfit', pod: DEAD }, 'unlabel a'],

  ['unlabels an absent node before its pods go', { ...absent(), b: {} }, 'unlabel b'],
  ['unlabels an absent node without pods', { present: ['a', 'c'] }, 'unlabel b'],
  ['uses force on the pod of an absent node', absent(), 'absent 0'],
  ['gives no verdict without a majority', { ...absent(), present: null, state: 'unsure' }, ''],
  ['gives no verdict on its own node', { present: ['b', 'c'], state: 'unsure' }, ''],
  ['moves the pod of a deleted machine', { pod: { machine: 'gone' } }, 'absent 0'],
  ['moves the pod of a Job', absent({ controller: 'Job' }), 'absent 0'],
  ['keeps a finished pod', absent({ isFinished: true }), ''],
  ['ends a stuck deletion', absent({ isFinished: true, graceSeconds: 30 }), 'absent 0'],
  ['leaves a pod to its finalizer', absent({ graceSeconds: 0 }), ''],
  ['spares a bare pod', absent({ controller: null }), 'spare: no controller.*'],
  ['spares a static pod', absent({ controller: 'Node' }), 'spare: .*static pod'],
  ['spares a DaemonSet', absent({ controller: 'DaemonSet' }), 'spare: .*cannot move'],
  ['spares a pod that opts out', absent({ optsOut: true }), 'spare: .*csi.quorlite/failover'],
  ['uses force beside a shared volume', absent(SHARED), 'absent 0'],
  ['uses none beside an exclusive one', absent(DISK), 'absent null'],
  ['then says why the pod stays', absent({ ...DISK, graceSeconds: 30 }), 'withhold force disk'],
  ['spares such a pod if it is bare', absent({ ...DISK, controller: null }), 'spare: no contr.*'],
  ['spares a pinned pod', { ...absent(), pinned: new Set(['uid']) }, 'spare: .*nodeName.*'],

  ['replaces a pod with a dead mount', { pod: DEAD }, 'dead mount 1'],
  ['does so for a DaemonSet', { pod: { ...DEAD, controller: 'DaemonSet' } }, 'dead mount 1'],
  ['gives another volume time', { pod: { ...DEAD, ...SHARED } }, 'dead mount null'],
  ['shortens the grace of a dead mount', { pod: { ...DEAD, graceSeconds: 30 } }, 'dead mount 1'],
  ['deletes a pod once', { pod: { ...DEAD, graceSeconds: 1 } }, ''],
  ['warns of a dead mount that stays', { pod: { ...DEAD, controller: null } }, 'spare: .*'],
  ['waits until the label is decided', { state: 'unsure', pod: DEAD }, ''],
  ['keeps a pod after a reboot', { pod: { mount: 'none' } }, ''],
  ['keeps the running pod of an unfit node', UNFIT, ''],
  ['moves its waiting pod', { ...UNFIT, pod: { mount: 'waiting' } }, 'unfit 0'],
  ['moves none to nowhere', { ...UNFIT, b: BARE, c: BARE, pod: { mount: 'waiting' } }, ''],
  ['uses no force when cut off', { ...UNFIT, present: null, pod: DEAD }, 'dead mount 1'],
  ['forces no exclusive volume', { ...UNFIT, pod: { ...DEAD, ...DISK } }, 'unfit null'],
  ['forces a shared one', { ...UNFIT, pod: { ...DEAD, ...SHARED } }, 'unfit 0'],

  ['unlabels a stopping node first', { state: 'stopping' }, 'unlabel a'],
  ['does so without pods', { state: 'stopping', pods: [] }, 'unlabel a'],
  ['evacuates gracefully', STOPPING, 'stopping null'],
  ['does so on the only machine', { ...STOPPING, b: BARE, c: BARE }, 'stopping null'],
  ['outlives the last call', { ...STOPPING, pod: { graceSeconds: 30, mount: 'none' } }, ''],
  ['stops when the pods are gone', { ...STOPPING, pods: [] }, 'stop'],
  ['waits for no spared pod', { ...STOPPING, pod: { optsOut: true } }, 'stop, spare: .*'],

  ['gives way to an upgraded machine', ROLLOUT, 'unlabel a'],
  ['does so only during an evacuation', { b: NEW, a: BARE }, 'label a'],
  ['gives no way to a cordoned machine', { ...ROLLOUT, b: { ...NEW, isCordoned: true } }, ''],
  ['gives no way to a dead machine', { ...ROLLOUT, present: ['a', 'c'] }, 'unlabel b'],
  ['keeps the label for a pod that starts', { ...ROLLOUT, pod: { mount: 'none' } }, ''],
  ['waits for outdated machines', { state: 'leaving', a: BARE, b: NEW }, ''],
  ['evacuates once they give way', { state: 'leaving', a: BARE, b: NEW, c: BARE }, 'stopping null'],
  ['evacuates if they never do', { ...STOPPING, b: NEW }, 'stopping null'],

  ['only labels when it is off', { ...absent(), a: BARE, movesPods: false }, 'label a'],
  ['stops at once when it is off', { ...STOPPING, pod: DEAD, movesPods: false }, 'stop'],
];

for (const [what, given, steps] of CASES)
  test(`failoverSteps() ${what}`, () => {
    assert.match(failoverSteps(factsOf(given)).map(textOf).join(', '), new RegExp(`^${steps}$`));
  });

/** The pod is on `b`, which is absent and has lost its label. */
function absent(pod: Partial<PodFacts> = {}): Case {
  return { present: ['a', 'c'], b: BARE, pod: { machine: 'b', mount: 'none', ...pod } };
}

function factsOf(given: Case): FailoverFacts {
  const machineOf = (name: 'a' | 'b' | 'c'): MachineFacts => ({
    name,
    isLabelled: true,
    isCordoned: false,
    ...OLD,
    ...given[name],
  });
  return {
    self: machineOf('a'),
    machines: [machineOf('a'), machineOf('b'), machineOf('c')],
    pods: [{ ...POD, ...given.pod }],
    state: 'fit',
    present: ['a', 'b', 'c'],
    isEvacuating: false,
    pinned: new Set(),
    movesPods: true,
    ...given,
  };
}

function textOf(step: FailoverStep): string {
  if (step.kind === 'delete') return `${step.cause} ${step.graceSeconds}`;
  if (step.kind === 'spare') return `spare: ${step.reason}`;
  if (step.kind === 'withhold force') return `${step.kind} ${step.volume}`;
  return step.kind === 'stop' ? 'stop' : `${step.kind} ${step.machine}`;
}
