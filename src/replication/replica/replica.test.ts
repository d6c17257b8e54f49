import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { SnapshotMark } from '../raft/effects.ts';
import { TestGroup, type TestNode } from './group.suite.ts';

const ABC = ['a', 'b', 'c'];

/** Simulates a snapshot transfer from node `from` to node `to`. */
function copy(group: TestGroup, from: TestNode, to: TestNode): SnapshotMark {
  const path = '/copy';
  let mark: SnapshotMark | null = null;
  from.machine.snapshot(path, (outcome) => {
    mark = outcome.ok ? from.replica.raft.markAt(outcome.index) : null;
  });
  assert(mark !== null);
  let applied = -1;
  to.replica.repair.install(mark, (accepted) => {
    assert(accepted || to.replica.damaged);
    to.replica.repair.replaceState(path, (index) => {
      applied = index;
    });
  });
  group.clock.settle();
  assert.equal(applied, (mark as SnapshotMark).index);
  return mark;
}

test('propose() executes once, and every replica applies the changes', () => {
  const group = new TestGroup(ABC);
  const leader = group.lead('a');
  const outcomes = [leader.count('x'), leader.count('x'), leader.count('y')];
  group.heal();
  assert.deepEqual(outcomes.flat(), ['applied 1', 'applied 2', 'applied 1']);
  assert.deepEqual(group.node('b').machine.counts, { x: 2, y: 1 });
});

test('read() sees all previously acknowledged writes, on every replica', () => {
  const group = new TestGroup(ABC);
  const leader = group.lead('a');
  leader.count('x');
  group.clock.settle();
  const seen = [...group.nodes.values()].map((node) => node.read());
  group.clock.settle();
  assert.deepEqual(seen, [[{ x: 1 }], [{ x: 1 }], [{ x: 1 }]]);
});

test('Replica.waiting counts the requests that wait for a leader, a read index or an entry', () => {
  const group = new TestGroup(ABC);
  const { replica } = group.node('a');
  const ends = [
    replica.whenLeaderChanges(() => {}),
    replica.whenApplied(9, () => {}),
    replica.whenApplied(9, () => {}),
  ];
  replica.read(Number.POSITIVE_INFINITY, () => {});
  assert.equal(replica.waiting, 4);
  for (const end of ends) end();
  assert.equal(replica.waiting, 1);
});

test('whenLeaderChanges() fires when a leader is known, and when it is ready', () => {
  const group = new TestGroup(ABC);
  const { replica } = group.node('a');
  const heard: boolean[] = [];
  const wait = (): void => {
    replica.whenLeaderChanges(() => {
      heard.push(replica.isReady);
      wait();
    });
  };
  wait();
  replica.whenLeaderChanges(() => assert.fail('a cancelled callback was called'))();
  group.lead('a');
  assert.equal(heard.at(-1), true);
});

test('whenLeaderChanges() does not fire if cancelled just after a leader became known', () => {
  const group = new TestGroup(ABC);
  const { replica } = group.lead('a');
  const endWait = replica.whenLeaderChanges(() => assert.fail('a cancelled callback was called'));
  const { currentTerm, commit } = replica.raft;
  const heartbeat = {
    kind: 'heartbeat',
    from: 'b',
    to: 'a',
    readSequence: 0,
    sentAtMs: 0,
  } as const;
  replica.onMessage({ ...heartbeat, term: currentTerm + 1, commit });
  replica.drain();
  assert.equal(replica.leadership.leader, 'b');
  endWait();
  group.clock.settle();
});

test('refuseWrites() moves leadership to a node that accepts writes, and is reversible', () => {
  const group = new TestGroup(ABC);
  const full = [group.lead('a'), group.node('b')];
  for (const { replica } of full.toReversed()) {
    replica.refuseWrites(true);
    group.clock.advance(200);
  }
  const leader = group.node('c');
  group.until(() => leader.replica.isReady);
  const outcomes = leader.count('x');
  group.clock.advance(20_000);
  assert.deepEqual([outcomes, leader.replica.isLeader], [['applied 1'], true]);
});

test('read() is not answered by a leader that was replaced', () => {
  const group = new TestGroup(ABC);
  const former = group.lead('a');
  const next = group.replace('a');
  next.count('x');
  const [late, patient] = [former.read(300), former.read()];
  group.clock.advance(500);
  assert.deepEqual([late, patient], [['timeout'], []]);
  group.heal();
  assert.deepEqual([late, patient], [['timeout'], [{ x: 1 }]]);
});

test('a write survives the loss of its leader if the next leader has its entry', () => {
  const group = new TestGroup(ABC);
  const former = group.lead('a');
  group.loses = ({ to }) => to === 'a';
  const outcomes = former.count('x');
  group.clock.advance(50);
  const next = group.replace('a');
  assert.deepEqual([outcomes, next.machine.counts], [[], { x: 1 }]);
  group.heal();
  assert.deepEqual(outcomes, ['applied 1']);
});

test('a write that the next leader does not have is superseded, and its effects are gone', () => {
  const group = new TestGroup(ABC);
  const former = group.lead('a');
  group.loses = ({ from }) => from === 'a';
  const outcomes = [former.count('x'), former.count('x')];
  group.clock.advance(50);
  const next = group.replace('a');
  const counted = next.count('y');
  group.clock.advance(50);
  assert.deepEqual([outcomes.flat(), counted, former.machine.counts], [[], ['applied 1'], {}]);
  group.heal();
  assert.deepEqual(outcomes.flat(), ['superseded', 'superseded']);
  assert(next.replica.raft.transferLeadership('a').ok);
  group.until(() => former.replica.isReady);
  const again = former.count('x');
  group.heal();
  assert.deepEqual(again, ['applied 1']);
});

for (const how of ['reads', 'applies']) {
  test(`a replica that finds damage while it ${how} data recovers from a snapshot`, () => {
    const group = new TestGroup(ABC);
    const leader = group.lead('a');
    const damaged = group.node('b');
    damaged.machine.isDamaged = true;
    if (how === 'reads') damaged.machine.onDamaged();
    const counted = leader.count('x');
    group.clock.advance(100);
    const read = damaged.read();
    const compacted: boolean[] = [];
    damaged.replica.compact(0, (outcome) => compacted.push(outcome));
    group.clock.advance(500);
    assert.deepEqual([counted, damaged.damages, read], [['applied 1'], 1, []]);
    assert.deepEqual(damaged.machine.counts, {});
    // The damaged node may vote but must not become leader.
    const next = group.replace('a');
    assert.equal(next, group.node('c'));
    next.count('x');
    group.clock.advance(100);
    copy(group, next, damaged);
    next.count('x');
    group.heal();
    assert.deepEqual([read.length, damaged.machine.counts], [1, { x: 3 }]);
    damaged.replica.compact(0, (outcome) => compacted.push(outcome));
    assert.deepEqual(compacted, [false, true]);
    assert(next.replica.raft.transferLeadership('b').ok);
    group.until(() => damaged.replica.isReady);
  });
}

test('a replica that needs compacted entries continues from a snapshot', () => {
  const group = new TestGroup(ABC, { compactBytes: 2000 });
  const leader = group.lead('a');
  group.loses = ({ from, to }) => from === 'c' || to === 'c';
  for (let round = 0; round < 50; round++) {
    leader.count('x');
    group.clock.settle();
  }
  assert(leader.replica.raft.first > 10);
  assert(leader.replica.logBytes <= 2000);
  assert(group.node('b').replica.raft.first > 10);
  group.loses = () => false;
  group.until(() => leader.snapshotsNeeded.length > 0);
  assert.equal(leader.snapshotsNeeded[0]?.to, 'c');
  const { index } = copy(group, leader, group.node('c'));
  assert.equal(group.node('c').replica.raft.first, index + 1);
  leader.replica.snapshotStatus('c', true);
  leader.count('x');
  group.heal();
  assert.deepEqual(group.node('c').machine.counts, { x: 51 });
});

test('the outcome of a write is unknown if a snapshot replaces its log entry', () => {
  const group = new TestGroup(ABC);
  const former = group.lead('a');
  group.loses = ({ to }) => to === 'a';
  const outcomes = former.count('x');
  group.clock.advance(50);
  const next = group.replace('a');
  next.replica.compact(0, () => {});
  group.loses = () => false;
  group.until(() => next.snapshotsNeeded.length > 0);
  assert.deepEqual(outcomes, []);
  copy(group, next, former);
  next.replica.snapshotStatus('a', true);
  assert.deepEqual(outcomes, ['unknown']);
  group.heal();
});

test('close() answers each pending request once, and later requests are answered too', () => {
  const group = new TestGroup(ABC);
  const { replica, machine } = group.lead('a');
  const node = group.node('a');
  group.loses = () => true;
  const writes = [node.count('x'), node.propose(machine.countSlowly('x'))];
  group.clock.settle();
  writes.push(node.count('x'));
  const reads = [node.read()];
  const others: string[] = [];
  const askMore = (): void => {
    replica.whenApplied(replica.applied + 9, () => others.push('reached'));
    const change = { steps: [{ kind: 'remove', id: 'c' }] } as const;
    replica.changeConfig(change, 1e9, ({ kind }) => others.push(kind));
  };
  askMore();
  replica.close();
  assert.deepEqual(writes, [['unknown'], ['unknown'], ['refused stopping']]);
  writes.push(node.count('x'));
  reads.push(node.read());
  askMore();
  assert.deepEqual(writes[3], [], 'the callback must not run before propose() returns');
  group.clock.advance(2000);
  assert.deepEqual(writes[3], ['refused stopping']);
  assert.deepEqual(reads, [['stopping'], ['stopping']]);
  assert.deepEqual(others.sort(), ['reached', 'reached', 'refused', 'unknown']);
});

test('all commands of a batch get their results even if the first callback calls close()', () => {
  const group = new TestGroup(ABC);
  const leader = group.lead('a');
  const { replica, machine } = leader;
  const deadline = group.clock.now() + 1000;
  const done = (): void => {
    replica.close();
  };
  replica.propose({ run: machine.count('x'), deadline, done });
  const outcomes = [leader.count('x'), leader.count('x')];
  group.clock.advance(100);
  assert.deepEqual(outcomes.flat(), ['applied 2', 'applied 3']);
});

test('a single node waits for a repair if damage prevents it from applying its log', () => {
  const group = new TestGroup(['a']);
  const node = group.lead('a');
  node.machine.isDamaged = true;
  node.count('x');
  group.clock.settle();
  const next = node.count('x');
  group.clock.settle();
  assert.deepEqual(next, ['refused not-leader']);
  node.replica.repair.onRepaired(() => false);
  group.clock.advance(60_000);
  assert.equal(node.replica.damaged, true);
  node.machine.isDamaged = false;
  node.replica.repair.onRepaired(() => true);
  group.clock.advance(5000);
  const repaired = node.count('x');
  group.clock.settle();
  assert.deepEqual(repaired, ['applied 2']);
});
