import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Message } from '../raft/message.ts';
import { TestGroup, type TestGroupOptions, type TestNode } from './group.suite.ts';
import { DONE } from './machine.ts';
import type { CommandOutcome } from './outcome.ts';

const ABC = ['a', 'b', 'c'];

/** Matches replies to the appends of leader `a`. Tests drop them so that `a` cannot commit. */
const unconfirmed = ({ kind, to }: Message): boolean => kind === 'append-reply' && to === 'a';

/** Creates a group of three nodes and elects node `a` as its leader. */
function led(options: Partial<TestGroupOptions> = {}): { group: TestGroup; leader: TestNode } {
  const group = new TestGroup(ABC, options);
  return { group, leader: group.lead('a') };
}

function entriesAfter({ replica: { raft } }: TestNode, after: number): number {
  return raft.entries(after, raft.last).length;
}

test('nothing is executed before the first entry of the term is applied', () => {
  const { group, leader: before } = led();
  before.count('x');
  group.clock.settle();
  // The next leader has the entry but does not know that it is committed.
  group.loses = ({ from, to, kind }) => from === 'a' || to === 'a' || kind === 'append-reply';
  const others = [group.node('b'), group.node('c')];
  group.until(() => others.some(({ replica }) => replica.isLeader));
  const leader = others.find(({ replica }) => replica.isLeader) ?? assert.fail();
  let isExecuted = false;
  const outcomes = leader.propose(() => {
    isExecuted = true;
    return leader.machine.count('x')();
  });
  group.clock.advance(100);
  assert.deepEqual([leader.replica.isReady, isExecuted, outcomes], [false, false, []]);
  group.heal();
  assert.deepEqual(outcomes, ['applied 2']);
});

test('the commands of a batch share one entry, and each has its own result', () => {
  const { group, leader } = led();
  const { last } = leader.replica.raft;
  const outcomes = [leader.count('x'), leader.propose(null), leader.count('x'), leader.count('y')];
  group.clock.settle();
  assert.deepEqual(outcomes.flat(), ['applied 1', 'applied ', 'applied 2', 'applied 1']);
  assert.equal(entriesAfter(leader, last), 1);
});

test('a result is returned and its effect is visible once the entry is applied', () => {
  const { group, leader } = led();
  group.loses = unconfirmed;
  const outcomes = [leader.count('x'), leader.count('x')];
  group.clock.advance(100);
  outcomes.push(leader.count('x'));
  group.clock.advance(100);
  assert.equal(leader.replica.outstanding, 3);
  assert.deepEqual([outcomes.flat(), leader.machine.counts], [[], {}]);
  group.heal();
  assert.deepEqual(outcomes.flat(), ['applied 1', 'applied 2', 'applied 3']);
  assert.deepEqual(leader.machine.counts, { x: 3 });
});

const REFUSALS: Record<string, (group: TestGroup, leader: TestNode) => TestNode> = {
  'not-leader': (group) => group.node('b'),
  'disk-full': (group, leader) => {
    for (const id of ['b', 'c']) group.node(id).replica.refuseWrites(true);
    group.clock.advance(200);
    leader.replica.refuseWrites(true);
    return leader;
  },
  transferring: (group, leader) => {
    group.loses = ({ kind }) => kind === 'timeout-now';
    assert(leader.replica.raft.transferLeadership('b').ok);
    return leader;
  },
  overloaded: (group, leader) => {
    group.loses = unconfirmed;
    leader.count('a name that is long enough for this small log to be full');
    group.clock.settle();
    return leader;
  },
};

for (const [reason, prepare] of Object.entries(REFUSALS)) {
  test(`a command that is refused (${reason}) was not executed`, () => {
    const { group, leader } = led({ uncommittedBytesMax: 100 });
    const node = prepare(group, leader);
    const outcomes = node.propose(() => assert.fail('executed'));
    group.clock.settle();
    assert.deepEqual(outcomes, [`refused ${reason}`]);
  });
}

test('a refusal names the new leader, even if it became known after the command was queued', () => {
  const { group, leader } = led();
  const { replica } = leader;
  const { currentTerm, last, commit } = replica.raft;
  const message = { kind: 'heartbeat', from: 'b', to: 'a', readSequence: 0, sentAtMs: 0 } as const;
  const leaders: unknown[] = [];
  const done = (outcome: CommandOutcome): void => {
    leaders.push(outcome.kind === 'refused' && outcome.leader);
  };
  replica.propose({ run: () => assert.fail('executed'), deadline: 1e9, done });
  replica.onMessage({ ...message, term: currentTerm + 1, commit });
  group.clock.settle();
  assert.deepEqual([leaders, replica.raft.last], [['b'], last]);
});

test('a command is refused if the replica closes while its log entry is being created', () => {
  const { group, leader } = led();
  const { machine, replica } = leader;
  machine.finish = () => {
    replica.close();
    return new Uint8Array();
  };
  const outcomes = leader.count('x');
  group.clock.settle();
  assert.deepEqual(outcomes, ['refused stopping']);
});

test('a long command delays later commands, and takes effect with its last log entry', () => {
  const { group, leader } = led({ uncommittedBytesMax: 100 });
  const { machine, replica } = leader;
  const { last } = replica.raft;
  const outcomes = {
    before: leader.count('x'),
    long: leader.propose(machine.countSlowly('x', 'y', 'z')),
    after: leader.count('x'),
  };
  group.clock.advance(500);
  assert.deepEqual(outcomes, { before: ['applied 1'], long: [], after: [] });
  group.loses = unconfirmed;
  machine.finishLong();
  group.clock.advance(100);
  assert.equal(entriesAfter(leader, last), 2, 'the log should be full after two entries');
  // Each acknowledgement commits an entry, which makes room in the log for the next one.
  const seen = new Set<string>();
  group.loses = ({ kind }) => {
    if (kind === 'append-reply') seen.add(JSON.stringify(machine.counts));
    return false;
  };
  group.clock.advance(500);
  assert.deepEqual(outcomes, {
    before: ['applied 1'],
    long: ['applied all'],
    after: ['applied 3'],
  });
  assert.deepEqual([...seen].slice(0, 2), ['{"x":1}', '{"x":2,"y":1,"z":1}']);
  assert.equal(entriesAfter(leader, last), 5);
});

test('a leader keeps its leadership while a long command fills its disk', () => {
  const { group, leader } = led();
  const long = leader.propose(leader.machine.countSlowly('x'));
  group.clock.settle();
  leader.replica.refuseWrites(true);
  group.clock.advance(500);
  assert.equal(leader.replica.isLeader, true);
  leader.machine.finishLong();
  group.clock.advance(500);
  assert.deepEqual([long, leader.replica.isLeader], [['applied all'], false]);
});

test('a long command that used up its timeout still returns its result', () => {
  const { group, leader } = led();
  const long = leader.propose(leader.machine.countSlowly('x'), 300);
  group.clock.advance(400);
  group.loses = unconfirmed;
  leader.machine.finishLong();
  group.clock.advance(300);
  assert.deepEqual(long, []);
  group.heal();
  assert.deepEqual(long, ['applied all']);
});

for (const isFinished of [false, true]) {
  const when = isFinished ? 'after its first entry is logged' : 'while it is executed';
  test(`a long command has an unknown outcome if leadership is lost ${when}`, () => {
    const { group, leader } = led({ uncommittedBytesMax: 100 });
    const { machine } = leader;
    const before = leader.count('x');
    const long = leader.propose(machine.countSlowly('x', 'y', 'z'));
    group.clock.settle();
    const after = leader.propose(() => assert.fail('executed'));
    if (isFinished) {
      // Drop replies to appends, so that the leader cannot commit any more entries.
      group.loses = ({ kind, from, to }) => kind === 'append-reply' && (from === 'a' || to === 'a');
      machine.finishLong();
      group.clock.advance(100);
    }
    assert.deepEqual([before, long, after, machine.follows], [['applied 1'], [], [], 0]);
    const next = group.replace('a');
    const counted = next.count('x');
    group.heal();
    assert.deepEqual([long, after], [['unknown'], ['refused not-leader']]);
    assert.deepEqual([counted, machine.counts], [['applied 2'], { x: 2 }]);
    assert.equal(machine.follows, 1);
  });
}

test('turn() yields to other events after its time slice', () => {
  const { group, leader } = led();
  const { last } = leader.replica.raft;
  const order: string[] = [];
  const slow = (name: string) => () => {
    order.push(name);
    group.clock.pass(3);
    return DONE;
  };
  const outcomes = ['first', 'second', 'third'].map((name) => leader.propose(slow(name)));
  leader.replica.drain();
  group.clock.defer(() => order.push('event'));
  // drain() executes queued commands. A node with a fast disk may call it twice without returning
  // to the event loop. The second call must not run 'third' ahead of the waiting event.
  leader.replica.drain();
  group.clock.settle();
  assert.deepEqual(order, ['first', 'second', 'event', 'third']);
  assert.deepEqual(outcomes.flat(), ['applied ', 'applied ', 'applied ']);
  assert.equal(entriesAfter(leader, last), 2);
});

test('appending the entries of a long command also yields to other events', () => {
  const { group, leader } = led();
  const { machine } = leader;
  const long = leader.propose(machine.countSlowly('x', 'y', 'z'));
  group.clock.settle();
  const order: string[] = [];
  const { added } = machine;
  machine.added = (index, data) => {
    order.push('entry');
    added.call(machine, index, data);
  };
  machine.finishLong();
  leader.replica.drain();
  group.clock.defer(() => order.push('event'));
  leader.replica.drain();
  group.clock.advance(100);
  assert.deepEqual([order, long], [['entry', 'event', 'entry', 'entry'], ['applied all']]);
});

test('a command that waits too long for another one is refused, and not executed', () => {
  const { group, leader } = led();
  const long = leader.propose(leader.machine.countSlowly('x'));
  group.clock.settle();
  const late = leader.propose(() => assert.fail('executed'), 300);
  const patient = leader.count('x', 5000);
  group.clock.advance(290);
  assert.deepEqual(late, []);
  group.clock.advance(200);
  assert.deepEqual([long, late, patient], [[], ['refused busy'], []]);
  leader.machine.finishLong();
  group.clock.advance(100);
  assert.deepEqual([long, late, patient], [['applied all'], ['refused busy'], ['applied 2']]);
});

const FAILURES: Record<string, (leader: TestNode) => void> = {
  'not-leader': ({ machine }) => {
    machine.isDamaged = true;
    machine.onDamaged();
  },
  stopping: ({ machine }) => {
    machine.onFatal(new Error('no memory'));
  },
};

for (const [reason, fail] of Object.entries(FAILURES)) {
  test(`a state machine failure keeps the whole batch out of the log (${reason})`, () => {
    const { group, leader } = led();
    const { raft } = leader.replica;
    const { last } = raft;
    const outcomes = [
      leader.count('x'),
      leader.propose(() => {
        fail(leader);
        return DONE;
      }),
      leader.propose(() => assert.fail('executed')),
    ];
    group.clock.settle();
    assert.deepEqual(outcomes.flat(), Array(3).fill(`refused ${reason}`));
    // A new leader may already have appended its no-op entry.
    assert(raft.entries(last, raft.last).every(({ kind }) => kind === 'noop'));
    const next = group.replace('a');
    const counted = next.count('x');
    group.clock.advance(100);
    assert.deepEqual(counted, ['applied 1']);
  });
}

test('while a transaction is open, nothing but its own commands is executed', () => {
  const { group, leader } = led();
  const { machine } = leader;
  const transaction = Symbol('owner');
  const begun = leader.proposeIn(transaction, []);
  group.clock.settle();
  const other = leader.count('x');
  machine.finishLong();
  group.clock.advance(100);
  assert.deepEqual([begun, leader.replica.isBusy, other], [['applied all'], true, []]);
  const committed = leader.proposeIn(transaction, ['x']);
  machine.finishLong();
  group.clock.advance(100);
  assert.deepEqual([committed, other], [['applied all'], ['applied 2']]);
  assert.equal(leader.replica.isBusy, false);
});

test("a transaction's read returns only once the data it saw is committed", () => {
  const { group, leader } = led();
  group.loses = unconfirmed;
  const before = leader.count('x');
  const begun = leader.proposeIn(Symbol('owner'), []);
  group.clock.settle();
  leader.machine.finishLong();
  group.clock.advance(100);
  assert.deepEqual([before, begun], [[], []]);
  group.heal();
  assert.deepEqual([before, begun], [['applied 1'], ['applied all']]);
});

for (const isBusy of [false, true]) {
  const when = isBusy ? 'during a command' : 'between two commands';
  test(`a transaction is rolled back when the leader changes (${when})`, () => {
    const { group, leader } = led();
    const { machine } = leader;
    const transaction = Symbol('owner');
    leader.proposeIn(transaction, []);
    group.clock.settle();
    machine.finishLong();
    group.clock.settle();
    const goOn = (): string[] => leader.proposeIn(transaction, ['x']);
    const during = isBusy ? goOn() : null;
    group.replace('a');
    group.heal();
    assert.equal(leader.replica.isBusy, false);
    const outcomes = during ?? goOn();
    group.clock.settle();
    assert.deepEqual([outcomes, machine.counts], [['refused ended'], {}]);
  });
}

test('a long command that changes nothing does not succeed on a leader that is cut off', () => {
  const { group, leader } = led();
  group.loses = ({ from, to }) => from === 'a' || to === 'a';
  const long = leader.propose(leader.machine.countSlowly());
  group.clock.settle();
  leader.machine.finishLong('none');
  group.clock.advance(100);
  assert.deepEqual(long, []);
  group.heal();
  group.until(() => long.length > 0);
  assert.deepEqual(long, ['applied all']);
});

test('a command that continues after its COMMIT is not reported as rolled back', () => {
  const { group, leader } = led();
  const { machine } = leader;
  const transaction = Symbol('owner');
  leader.proposeIn(transaction, []);
  group.clock.settle();
  machine.finishLong();
  group.clock.settle();
  const outcomes = leader.proposeIn(transaction, ['x']);
  machine.finishLong('part');
  group.clock.advance(100);
  group.replace('a');
  group.heal();
  assert.deepEqual([outcomes, machine.counts], [['unknown'], { x: 1 }]);
});

test('a transaction executes nothing between the loss of leadership and the next drain()', () => {
  const { group, leader } = led();
  const transaction = Symbol('owner');
  leader.proposeIn(transaction, []);
  group.clock.settle();
  leader.machine.finishLong();
  group.clock.settle();
  // The leader steps down, because time passes and no follower responds.
  const { core } = leader.replica;
  while (core.role === 'leader') {
    group.clock.pass(100);
    core.tick(group.clock.now());
  }
  const outcomes = leader.proposeIn(transaction, ['x']);
  assert.equal(leader.machine.isBusy, false);
  group.clock.settle();
  assert.deepEqual(outcomes, ['refused ended']);
});

for (const [end, outcome] of [
  ['part', 'unknown'],
  ['none', 'superseded'],
] as const) {
  test(`a replaced entry gives the outcome ${outcome} after the end ${end}`, () => {
    const { group, leader } = led();
    const outcomes = leader.propose(leader.machine.countSlowly('x'));
    group.clock.settle();
    if (end === 'part') leader.machine.finishLong(end);
    group.clock.advance(100);
    group.loses = ({ from, to }) => from === 'a' || to === 'a';
    leader.machine.finishLong();
    group.clock.settle();
    group.replace('a');
    group.heal();
    assert.deepEqual(outcomes, [outcome]);
  });
}

test('a new leader ends an unfinished transaction although no command arrives', () => {
  const group = new TestGroup(ABC, {});
  const { machine, replica } = group.node('a');
  const commands = (): number =>
    replica.raft
      .entries(replica.raft.first - 1, replica.raft.last)
      .filter(({ kind }) => kind === 'normal').length;
  Object.defineProperty(machine, 'hasUnfinished', { get: () => commands() === 0 });
  group.lead('a');
  group.clock.advance(1000);
  assert.equal(commands(), 1);
});
