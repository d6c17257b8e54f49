import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import type { Position, Term } from './entry.ts';
import type { Message, Vote } from './message.ts';
import { Cluster, bytesOf, configOf, logOf } from './testing/cluster.suite.ts';
import { emptyImage } from './testing/member.suite.ts';

const vote = (from: string, to: string, term: Term, last: Position): Vote => ({
  kind: 'vote',
  from,
  to,
  term,
  last,
  transfer: false,
});

const NOTHING: Position = { index: 0, term: 0 };

test('E1: a vote is sent only once it is durable, and an earlier crash discards it', () => {
  const cluster = Cluster.of(3);
  const voter = cluster.get('n2');
  voter.autoIo = false;
  cluster.step(vote('n1', 'n2', 1, NOTHING));
  assert.equal(cluster.wire.length, 0);
  assert.equal(voter.raft.status().vote, 'n1');
  cluster.crash('n2');
  cluster.restart('n2');
  assert.equal(voter.raft.status().term, 0);
  // The first vote was never sent, so n2 may vote for another candidate.
  cluster.step(vote('n3', 'n2', 1, NOTHING));
  voter.finishWrites();
  assert.deepEqual(
    cluster.wire.map((message) => [message.kind, message.to]),
    [['vote-reply', 'n3']],
  );
  // This vote is durable, so n2 cannot vote again in this term after a restart.
  cluster.crash('n2');
  cluster.restart('n2');
  cluster.step(vote('n1', 'n2', 1, NOTHING));
  voter.finishWrites();
  assert.deepEqual(cluster.take({ kind: 'vote-reply', to: 'n1' }), [
    { kind: 'vote-reply', from: 'n2', to: 'n1', term: 1, granted: false },
  ]);
});

test('E2: a new term and its vote are stored together in one write', () => {
  const cluster = Cluster.of(3);
  cluster.get('n2').autoIo = false;
  cluster.step(vote('n1', 'n2', 4, NOTHING));
  assert.deepEqual(
    cluster.get('n2').writes.map(({ hardState }) => hardState),
    [{ term: 4, vote: 'n1' }],
  );
});

test('E3: a vote is written to disk before the entries of the leader that it elects', () => {
  const cluster = Cluster.of(3);
  const voter = cluster.get('n2');
  voter.autoIo = false;
  cluster.step(vote('n1', 'n2', 1, NOTHING));
  cluster.timeout('n1');
  cluster.deliver({ to: 'n3' });
  cluster.deliver({ to: 'n1' });
  cluster.deliver({ to: 'n3' });
  cluster.deliver({ to: 'n1' });
  cluster.deliver({ to: 'n2', kind: 'append' });
  const [first, second] = voter.writes;
  assert.deepEqual(first?.hardState, { term: 1, vote: 'n1' });
  assert.equal(second?.entries.length, 1);
  assert.ok((first?.ticket ?? 0) < (second?.ticket ?? 0));
  // n2 acknowledges the entry only after both its vote and the entry are on disk.
  voter.finishWrites(1);
  assert.equal(cluster.take({ from: 'n2', kind: 'append-reply' }).length, 0);
  voter.finishWrites(1);
  assert.equal(cluster.take({ from: 'n2', kind: 'append-reply' }).length, 1);
});

test('E4: a candidate syncs its term before requesting votes, so it never reuses a term', () => {
  const cluster = Cluster.of(3);
  const candidate = cluster.get('n1');
  candidate.autoIo = false;
  cluster.timeout('n1');
  cluster.stabilize();
  assert.equal(cluster.role('n1'), 'candidate');
  assert.deepEqual(cluster.take({ kind: 'vote' }), []);
  // n1 requests votes only once its new term is on disk, so the term survives the crash below.
  candidate.finishWrites();
  const [request] = cluster.take({ kind: 'vote', to: 'n2' });
  assert.equal(request?.term, 1);
  cluster.crash('n1');
  cluster.restart('n1');
  candidate.autoIo = true;
  cluster.timeout('n1');
  cluster.deliver({ kind: 'pre-vote' });
  cluster.deliver({ kind: 'pre-vote-reply' });
  assert.equal(candidate.raft.currentTerm, 2, 'the second campaign must use a new term');
  cluster.take({ kind: 'vote' });
  // A delayed vote from term 1 must not elect the candidate in term 2.
  cluster.step({ kind: 'vote-reply', from: 'n2', to: 'n1', term: 1, granted: true });
  cluster.step({ kind: 'vote-reply', from: 'n3', to: 'n1', term: 1, granted: true });
  assert.equal(cluster.role('n1'), 'candidate');
});

test('E4: earlier writes are durable before vote requests are sent', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n2');
  const slow = cluster.get('n1');
  slow.autoIo = false;
  cluster.propose('n2', 'a');
  cluster.stabilize();
  cluster.crash('n2', true);
  cluster.timeout('n1');
  cluster.stabilize();
  const [append, term] = slow.writes;
  assert.equal(append?.entries.length, 1);
  assert.equal(term?.hardState?.term, 2);
  slow.finishWrites(1);
  assert.equal(cluster.take({ kind: 'vote' }).length, 0);
  slow.finishWrites(1);
  assert.equal(cluster.take({ kind: 'vote', from: 'n1' }).length, 2);
});

test('E5: a learner grants votes, because it may not know of its promotion yet', () => {
  const cluster = new Cluster();
  // n3 has been promoted to voter, but its own configuration still lists it as a learner.
  for (const id of ['n1', 'n2']) cluster.add(id, emptyImage(configOf(['n1', 'n2', 'n3'])));
  cluster.add('n3', emptyImage(configOf(['n1', 'n2'], ['n3'])));
  cluster.partition(['n2'], ['n1', 'n3']);
  cluster.timeout('n1');
  cluster.stabilize();
  assert.equal(cluster.role('n1'), 'leader');
});

test('E6: a voter compares logs by their last term first, then by length', async () => {
  const position = fc.record({ term: fc.nat({ max: 3 }), length: fc.integer({ min: 1, max: 5 }) });
  await fc.assert(
    fc.property(position, position, (ours, theirs) => {
      const cluster = new Cluster();
      const image = emptyImage(configOf(['n1', 'n2']));
      image.entries = logOf(Array.from({ length: ours.length }, () => ours.term));
      image.hardState = { term: 3, vote: null };
      cluster.add('n1', image);
      cluster.step(vote('n2', 'n1', 4, { index: theirs.length, term: theirs.term }));
      const [reply] = cluster.take();
      const upToDate = theirs.term * 100 + theirs.length >= ours.term * 100 + ours.length;
      assert.equal(reply?.kind === 'vote-reply' && reply.granted, upToDate);
    }),
  );
});

test('E7: a stale pre-vote is answered with the current term, which avoids a deadlock', () => {
  const cluster = new Cluster();
  const voters = ['n1', 'n2'];
  // Only n1 can win, because it has the longer log. But it must first learn n2's higher term.
  const long = emptyImage(configOf(voters));
  long.entries = logOf([1, 1]);
  long.hardState = { term: 1, vote: null };
  cluster.add('n1', long);
  const high = emptyImage(configOf(voters));
  high.entries = logOf([1]);
  high.hardState = { term: 5, vote: null };
  cluster.add('n2', high);
  cluster.timeout('n1');
  cluster.stabilize();
  assert.equal(cluster.get('n1').raft.currentTerm, 5);
  cluster.run(5000);
  assert.deepEqual(
    cluster.leaders().map(({ id }) => id),
    ['n1'],
  );
});

test('E8: a leader that stepped down can be elected again', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.partition(['n1'], ['n2', 'n3']);
  cluster.timeout('n1');
  assert.equal(cluster.role('n1'), 'follower');
  cluster.heal();
  cluster.wire = [];
  // The followers heard from n1 recently and still consider it the leader.
  const [n2, n3] = ['n2', 'n3'].map((id) => cluster.get(id).raft.leader);
  assert.deepEqual([n2, n3], ['n1', 'n1']);
  cluster.timeout('n1');
  cluster.stabilize();
  assert.equal(cluster.role('n1'), 'leader');
});

test('E8: followers accept a pre-vote from the node that they consider the leader', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const last = cluster.get('n1').raft.entries(0, 1).at(-1);
  assert.ok(last !== undefined);
  const ask = (from: string): Message[] => {
    cluster.step({ kind: 'pre-vote', from, to: 'n2', term: 2, last });
    return cluster.take({ from: 'n2' });
  };
  assert.deepEqual(ask('n3'), [], 'n3 must be ignored while the leader is alive');
  assert.deepEqual(ask('n1'), [
    { kind: 'pre-vote-reply', from: 'n2', to: 'n1', term: 2, granted: true },
  ]);
});

test('E9: a server that does not know of its removal does not disrupt the group', () => {
  const cluster = Cluster.of(4);
  cluster.elect('n1');
  cluster.partition(['n4'], ['n1', 'n2', 'n3']);
  const { raft } = cluster.get('n1');
  assert.ok(raft.changeConfig({ steps: [{ kind: 'remove', id: 'n4' }] }).ok);
  cluster.run(5000);
  assert.deepEqual(raft.config.voters, ['n1', 'n2', 'n3']);
  cluster.heal();
  cluster.run(20_000);
  assert.equal(cluster.role('n4'), 'pre-candidate');
  assert.deepEqual([cluster.role('n1'), raft.currentTerm], ['leader', 1]);
});

test('E10: a group stays available while a majority is connected (Cloudflare, 2020)', () => {
  // The majority n1, n2, n3 is fully connected; n4 reaches only n2, and n5 only n3.
  const cluster = Cluster.of(5);
  cluster.elect('n4');
  const cut = (left: string, right: string): void => {
    cluster.cut(left, right);
    cluster.cut(right, left);
  };
  for (const other of ['n1', 'n3', 'n5']) cut('n4', other);
  for (const other of ['n1', 'n2']) cut('n5', other);
  cluster.run(6000);
  const leader = cluster.leaders().at(-1);
  assert.ok(leader !== undefined && leader.id !== 'n4');
  const { currentTerm } = leader.raft;
  cluster.propose(leader.id, 'a');
  cluster.run(30_000);
  assert.equal(leader.raft.currentTerm, currentTerm, 'the leader must keep its term');
  assert.equal(cluster.role(leader.id), 'leader');
});

test('E10: terms stay stable when only one of three nodes reaches both others', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.cut('n1', 'n3');
  cluster.cut('n3', 'n1');
  cluster.run(60_000);
  assert.deepEqual([cluster.role('n1'), cluster.get('n1').raft.currentTerm], ['leader', 1]);
});

test('E11: a node that is isolated for a minute does not increase its term', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.run(60_000);
  assert.equal(cluster.get('n3').raft.currentTerm, 1);
  cluster.heal();
  cluster.run(3000);
  assert.deepEqual([cluster.role('n1'), cluster.get('n1').raft.currentTerm], ['leader', 1]);
});

test('E12: each role handles vote requests from the leader and from other nodes', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const last = { index: 1, term: 1 };
  const ask = (from: string, to: string): boolean | undefined => {
    cluster.step(vote(from, to, 1, last));
    const [reply] = cluster.take({ from: to, kind: 'vote-reply' });
    return reply?.kind === 'vote-reply' ? reply.granted : undefined;
  };
  assert.equal(ask('n1', 'n2'), true, 'a follower repeats the vote it gave');
  assert.equal(ask('n3', 'n2'), false, 'a follower must not vote for a second candidate');
  assert.equal(ask('n2', 'n1'), false, 'a leader has voted for itself');
  assert.equal(cluster.role('n1'), 'leader');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.timeout('n3');
  cluster.heal();
  assert.equal(ask('n1', 'n3'), true, 'a pre-candidate repeats its vote in the current term');
});

test('E13: a single voter elects itself after each restart, in a new term', () => {
  const cluster = Cluster.of(1);
  const member = cluster.get('n1');
  const positions = new Set<string>();
  for (let start = 1; start <= 100; start++) {
    cluster.tick('n1');
    assert.equal(cluster.role('n1'), 'leader');
    assert.equal(member.raft.currentTerm, start);
    cluster.propose('n1', `start ${start}`);
    for (const { index, term } of member.raft.entries(0, member.raft.status().last)) {
      positions.add(`${term}.${index}`);
    }
    cluster.crash('n1');
    cluster.restart('n1');
    assert.notEqual(cluster.role('n1'), 'leader', 'n1 must hold an election first');
  }
  assert.equal(positions.size, 200);
});

test('E14: each role handles each message from an older, equal and newer term', () => {
  for (const role of ['follower', 'pre-candidate', 'candidate', 'leader']) {
    for (const difference of [-1, 0, 1]) {
      for (const message of everyMessage(5 + difference)) checkTermRule(role, message);
    }
  }
});

function checkTermRule(role: string, message: Message): void {
  const cluster = new Cluster();
  const image = emptyImage(configOf(['n1', 'n2', 'n3']));
  image.hardState = { term: role === 'candidate' || role === 'leader' ? 4 : 5, vote: null };
  const member = cluster.add('n1', image);
  if (role !== 'follower') cluster.timeout('n1');
  if (role === 'candidate' || role === 'leader') {
    cluster.step({ kind: 'pre-vote-reply', from: 'n2', to: 'n1', term: 5, granted: true });
  }
  if (role === 'leader') {
    cluster.step({ kind: 'vote-reply', from: 'n2', to: 'n1', term: 5, granted: true });
  }
  assert.equal(cluster.role('n1'), role);
  assert.equal(member.raft.currentTerm, 5);
  cluster.step(message);
  const what = `${role} gets a ${message.kind} of term ${message.term}`;
  const { term, role: after } = member.raft.status();
  if (message.term < 5) assert.deepEqual([term, after], [5, role], what);
  else if (message.term > 5) {
    const refused = role === 'leader' && ['pre-vote', 'vote'].includes(message.kind);
    const changesNothing = ['pre-vote', 'pre-vote-reply', 'timeout-now'].includes(message.kind);
    if (refused || changesNothing) {
      const elected = message.kind === 'pre-vote-reply' && role === 'pre-candidate';
      assert.equal(term, elected ? 6 : 5, what);
    } else assert.deepEqual([term, after], [6, 'follower'], what);
  } else if (['append', 'heartbeat'].includes(message.kind)) {
    assert.equal(after, role === 'leader' ? 'leader' : 'follower', what);
  } else if (role === 'leader') assert.equal(after, 'leader', what);
}

function everyMessage(term: Term): Message[] {
  const envelope = { from: 'n2', to: 'n1', term };
  const echo = { readSequence: 0, sentAtMs: 0 };
  const last = { index: 9, term: Math.max(term - 1, 0) };
  return [
    { kind: 'pre-vote', ...envelope, last },
    { kind: 'pre-vote-reply', ...envelope, granted: true },
    { kind: 'vote', ...envelope, last, transfer: false },
    { kind: 'vote-reply', ...envelope, granted: false },
    { kind: 'append', ...envelope, previous: NOTHING, entries: [], commit: 0, ...echo },
    {
      kind: 'append-reply',
      ...envelope,
      index: 0,
      hint: null,
      recovering: false,
      fit: true,
      ...echo,
    },
    { kind: 'heartbeat', ...envelope, commit: 0, ...echo },
    { kind: 'heartbeat-reply', ...envelope, recovering: false, fit: true, ...echo },
    { kind: 'timeout-now', ...envelope, lastIndex: 0 },
    { kind: 'read-request', ...envelope, requestId: 1 },
    { kind: 'read-reply', ...envelope, requestId: 1, index: 0 },
  ];
}

test('E15: after a stall a follower reads queued messages before it times out', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  // Simulate a three-second stall of n2's event loop, during which it reads no heartbeats.
  cluster.now += 3000;
  cluster.tick('n2');
  assert.equal(cluster.role('n2'), 'follower');
  assert.ok(cluster.get('n2').raft.deadline() <= cluster.now, 'n2 must request an immediate tick');
  cluster.tick('n1');
  cluster.deliver({ to: 'n2' });
  cluster.tick('n2');
  assert.equal(cluster.role('n2'), 'follower');
  // n3 stalls too, but receives no heartbeat afterwards. Its second tick starts an election.
  cluster.now += 3000;
  cluster.tick('n3');
  cluster.tick('n3');
  assert.equal(cluster.role('n3'), 'pre-candidate');
});

test('E15: after a stall a leader reads queued replies before it checks its quorum', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  for (let round = 0; round < 3; round++) {
    cluster.now += 1500;
    cluster.tick('n1');
    assert.equal(cluster.role('n1'), 'leader');
    cluster.stabilize();
    cluster.tick('n1');
    assert.equal(cluster.role('n1'), 'leader');
  }
});

test('E16: a node does not campaign until a snapshot installation is durable', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.propose('n1', 'a', 'b');
  cluster.run(100);
  const lagging = cluster.get('n3');
  lagging.autoIo = false;
  assert.ok(lagging.receiveSnapshot(cluster.get('n1')));
  lagging.drain();
  cluster.now += 10_000;
  cluster.tick('n3');
  cluster.tick('n3');
  assert.equal(cluster.role('n3'), 'follower');
  lagging.finishWrites();
  cluster.now += 10_000;
  cluster.tick('n3');
  cluster.tick('n3');
  assert.equal(cluster.role('n3'), 'pre-candidate');
});

test('E16: elections use a configuration as soon as it is appended', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.get('n1').raft.changeConfig({ steps: [{ kind: 'remove', id: 'n1' }] });
  cluster.get('n1').drain();
  cluster.deliver({ to: 'n2' });
  cluster.crash('n1');
  cluster.timeout('n2');
  cluster.stabilize();
  // n2 already uses the configuration without n1, so its own vote and n3's are enough.
  assert.equal(cluster.role('n2'), 'leader');
  assert.deepEqual(cluster.get('n2').raft.config.voters, ['n2', 'n3']);
});

test('E17: a leader that can send but not receive steps down within two election timeouts', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.cut('n2', 'n1');
  cluster.cut('n3', 'n1');
  cluster.run(2100);
  assert.notEqual(cluster.role('n1'), 'leader');
  cluster.run(4000);
  const [leader] = cluster.leaders();
  assert.ok(leader !== undefined && leader.id !== 'n1');
});

test('connectionClosed() replaces a killed leader within 300 ms', () => {
  const times: number[] = [];
  for (let seed = 0; seed < 50; seed++) {
    const cluster = Cluster.of(3);
    cluster.now = seed;
    cluster.elect('n1');
    cluster.run(50 + seed);
    const killed = cluster.now;
    cluster.crash('n1', true);
    while (cluster.leaders().length === 0) cluster.run(1);
    times.push(cluster.now - killed);
    cluster.propose(cluster.leaders()[0]?.id ?? '', 'a');
  }
  assert.ok(Math.max(...times) < 300, `${Math.max(...times)} ms`);
});

test('connectionClosed() does not start an election when leases are enabled', () => {
  const cluster = Cluster.of(3, { leases: true, fastFailover: true });
  cluster.elect('n1');
  cluster.crash('n1', true);
  cluster.run(900);
  assert.deepEqual(cluster.leaders(), []);
  cluster.run(4000);
  assert.equal(cluster.leaders().length, 1);
});

test('setFitness() stops a node from leading, but not from voting, while it is unfit', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  const { raft } = cluster.get('n1');
  raft.setFitness('unfit');
  cluster.get('n1').drain();
  assert.equal(cluster.role('n1'), 'follower');
  cluster.run(5000);
  const [leader] = cluster.leaders();
  assert.ok(leader !== undefined && leader.id !== 'n1');
  assert.equal(raft.status().vote, leader.id);
  cluster.crash(leader.id);
  raft.setFitness('fit');
  cluster.timeout('n1');
  cluster.stabilize();
  assert.equal(cluster.role('n1'), 'leader');
});

test('an unfit node with the longest log leads until another node has caught up', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.crash('n3');
  cluster.partition(['n1'], ['n2']);
  cluster.propose('n1', 'only here');
  const { raft } = cluster.get('n1');
  raft.setFitness('unfit');
  cluster.get('n1').drain();
  const { last } = raft;
  cluster.heal();
  cluster.run(20_000);
  assert.equal(cluster.role('n2'), 'leader');
  assert.ok((cluster.get('n2').raft.status().commit ?? 0) > last);
  assert.equal(cluster.role('n1'), 'follower');
});

test('an unfit node with the newest entries is elected quickly and transfers leadership', () => {
  const cluster = Cluster.of(3);
  cluster.get('n3').raft.setFitness('unfit');
  cluster.elect('n1');
  cluster.cut('n1', 'n2');
  const { ok } = cluster.propose('n1', 'not on n2');
  assert.ok(ok);
  cluster.stabilize();
  const { commit } = cluster.get('n1').raft;
  assert.equal(commit, cluster.get('n3').raft.last);
  cluster.crash('n1', true);
  cluster.run(500);
  assert.deepEqual(
    cluster.leaders().map(({ id }) => id),
    ['n2'],
  );
  assert.ok(cluster.get('n2').raft.commit > commit);
});

test('a node without a leader campaigns soon after it has refused an older log', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.crash('n3');
  cluster.propose('n1', 'not on n3');
  cluster.stabilize();
  cluster.crash('n1');
  cluster.crash('n2');
  for (const id of ['n2', 'n3']) cluster.restart(id);
  cluster.get('n3').raft.campaignSoon();
  cluster.run(300);
  assert.equal(cluster.role('n2'), 'leader');
});

test('a leader marked as unfit to lead rejects proposals', () => {
  const cluster = Cluster.of(1);
  const { raft } = cluster.get('n1');
  raft.setFitness('unfit');
  cluster.run(20_000);
  assert.deepEqual([raft.role, raft.refusal], ['leader', 'transferring']);
});

test('campaignSoon() elects a leader in a new group before the election timeout', () => {
  const cluster = Cluster.of(3);
  cluster.get('n1').raft.campaignSoon();
  cluster.run(50);
  assert.equal(cluster.role('n1'), 'leader');
});

test('step() never throws on arbitrary messages', async () => {
  const number = fc.oneof(fc.nat({ max: 12 }), fc.constant(-1), fc.constant(Number.NaN));
  const position = fc.record({ index: number, term: number });
  const entry = fc.record({
    index: number,
    term: number,
    kind: fc.constantFrom('normal' as const, 'config' as const, 'noop' as const),
    data: fc.uint8Array({ maxLength: 4 }),
  });
  const from = fc.constantFrom('n1', 'n2', 'n3', 'stranger');
  const message = fc.record({
    kind: fc.constantFrom(...everyMessage(1).map(({ kind }) => kind)),
    from,
    to: fc.constantFrom('n1', 'n1', 'n1', 'n2'),
    term: number,
    last: position,
    granted: fc.boolean(),
    transfer: fc.boolean(),
    previous: position,
    entries: fc.array(entry, { maxLength: 3 }),
    commit: number,
    readSequence: number,
    sentAtMs: number,
    index: number,
    hint: fc.option(position),
    recovering: fc.boolean(),
    fit: fc.boolean(),
    lastIndex: number,
    requestId: number,
  });
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 30 }), fc.nat({ max: 2 }), (messages, start) => {
      const cluster = Cluster.of(3);
      const { raft } = cluster.get('n1');
      if (start > 0) cluster.elect(start === 1 ? 'n1' : 'n2');
      raft.propose([bytesOf('a')]);
      for (const bad of messages) {
        // The object has the fields of all message kinds, so it can be used as any of them.
        cluster.step(bad);
      }
    }),
    { numRuns: 500 },
  );
});

test('a message with a term too large for the journal is rejected', () => {
  for (const term of [2 ** 32, Number.MAX_SAFE_INTEGER]) {
    const cluster = Cluster.of(3);
    const { raft } = cluster.get('n1');
    for (const message of everyMessage(term)) cluster.step({ ...message, from: 'n2', to: 'n1' });
    assert.equal(raft.currentTerm, 0);
    assert.match(cluster.trace.join('\n'), /protocol error of n2: Invalid term/);
  }
});
