import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import type { Position } from './entry.ts';
import { Raft } from './raft.ts';
import type { Restored } from './state.ts';
import { Cluster, configOf, logOf } from './testing/cluster.suite.ts';
import { emptyImage } from './testing/member.suite.ts';
import type { Member } from './testing/member.suite.ts';

const VOTERS = ['n1', 'n2', 'n3'];

function nodeWith(cluster: Cluster, id: string, terms: readonly number[]): Member {
  const image = emptyImage(configOf(VOTERS));
  image.entries = logOf(terms);
  image.hardState = { term: 5, vote: null };
  return cluster.add(id, image);
}

test('S2: installing a snapshot discards a conflicting log, even a longer one', () => {
  const cluster = new Cluster();
  const member = nodeWith(cluster, 'n2', [1, 1, 2, 2, 2, 2]);
  const mark = { index: 4, term: 3, config: configOf(VOTERS) };
  assert.equal(member.raft.snapshotReceived(mark), true);
  const effects = member.raft.takeEffects();
  assert.deepEqual(effects?.write?.installed, mark);
  assert.deepEqual(effects?.write?.entries, []);
  assert.deepEqual([member.raft.status().first, member.raft.status().last], [5, 4]);
  assert.equal(member.raft.term(4), 3);
});

test('a snapshot that matches the log advances the commit index and is not installed', () => {
  const cluster = new Cluster();
  const member = nodeWith(cluster, 'n2', [1, 1, 2, 2, 2, 2]);
  const mark = { index: 4, term: 2, config: configOf(VOTERS) };
  assert.equal(member.raft.snapshotReceived(mark), false);
  const effects = member.raft.takeEffects();
  assert.equal(effects?.write, null);
  assert.deepEqual(effects?.apply, { after: 0, through: 4 });
  assert.equal(member.raft.status().last, 6);
});

test('S9: a snapshot at or below the commit index is ignored', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b');
  cluster.run(50);
  const { raft } = cluster.get('n2');
  const config = configOf(VOTERS);
  const offer = (): void => {
    for (const index of [1, 2, 3]) {
      assert.equal(raft.snapshotReceived({ index, term: 1, config }), false);
      const { first, last, commit } = raft.status();
      assert.deepEqual([last, commit], [3, 3], `index ${index}, log from ${first}`);
    }
  };
  offer();
  // The follower still ignores these snapshots after it has compacted its log through index 3.
  raft.compact(3);
  offer();
  const leader = cluster.get('n1').raft;
  assert.equal(leader.snapshotReceived({ index: 9, term: 1, config }), false);
});

test('S5: only applied entries can be compacted', () => {
  const cluster = Cluster.of(3);
  const leader = cluster.elect('n1');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  assert.throws(
    () => leader.raft.compact(5),
    /Cannot compact to entry 5: the last applied entry is 4/,
  );
  leader.raft.compact(3);
  leader.raft.compact(2);
  leader.drain();
  assert.deepEqual([leader.image.mark.index, leader.image.mark.term], [3, 1]);
  assert.deepEqual(
    leader.image.entries.map(({ index }) => index),
    [4],
  );
  // After a restart the node still knows the term of the last compacted entry.
  cluster.crash('n1');
  cluster.restart('n1');
  assert.deepEqual([leader.raft.term(3), leader.raft.term(2)], [1, null]);
  assert.equal(leader.raft.status().first, 4);
});

test('a snapshot from a newer term raises the term of the receiver', () => {
  const cluster = new Cluster();
  const member = nodeWith(cluster, 'n2', [1]);
  const mark = { index: 9, term: 8, config: configOf(VOTERS) };
  assert.equal(member.raft.snapshotReceived(mark), true);
  assert.equal(member.raft.takeEffects()?.write?.hardState?.term, 8);
});

test('a follower that lags behind a compaction is sent a snapshot, then entries', () => {
  const cluster = Cluster.of(3);
  const leader = cluster.elect('n1');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  leader.raft.compact(3);
  cluster.heal();
  cluster.connect('n1', 'n3');
  cluster.run(300);
  assert.deepEqual(leader.wantedSnapshots, [{ to: 'n3', minimum: { index: 3, term: 1 } }]);
  const state = (): string | undefined =>
    leader.raft.status().progress.find(({ id }) => id === 'n3')?.state;
  assert.equal(state(), 'snapshot');
  cluster.propose('n1', 'd');
  assert.equal(cluster.take({ to: 'n3', kind: 'append' }).length, 0);
  assert.ok(cluster.snapshot('n1', 'n3'));
  cluster.propose('n1', 'e');
  cluster.run(50);
  assert.equal(state(), 'replicate');
  assert.deepEqual(cluster.get('n3').machine, leader.machine);
});

test('a failed snapshot transfer is retried once the peer responds', () => {
  const cluster = Cluster.of(3);
  const leader = cluster.elect('n1');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  leader.raft.compact(3);
  cluster.heal();
  cluster.connect('n1', 'n3');
  cluster.run(300);
  leader.wantedSnapshots = [];
  leader.raft.snapshotStatus('n3', false);
  leader.drain();
  assert.equal(leader.wantedSnapshots.length, 0, 'the snapshot must not be retried immediately');
  cluster.run(200);
  assert.equal(leader.wantedSnapshots.length, 1);
});

test('the leader requests a newer snapshot if it compacts its log during the transfer', () => {
  const cluster = Cluster.of(3);
  const leader = cluster.elect('n1');
  cluster.partition(['n3'], ['n1', 'n2']);
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  leader.raft.compact(3);
  cluster.heal();
  cluster.connect('n1', 'n3');
  cluster.run(300);
  const { term, config } = { term: 1, config: configOf(VOTERS) };
  const mark = { index: 3, term, config };
  cluster.propose('n1', 'd', 'e');
  cluster.run(50);
  leader.raft.compact(6);
  leader.wantedSnapshots = [];
  const follower = cluster.get('n3');
  assert.equal(follower.raft.snapshotReceived(mark), true);
  follower.raft.takeEffects();
  leader.raft.snapshotStatus('n3', true);
  leader.drain();
  assert.deepEqual(leader.wantedSnapshots, [{ to: 'n3', minimum: { index: 6, term: 1 } }]);
});

test('recovering: a node that lost entries recovers only through a leader', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b');
  cluster.run(100);
  cluster.crash('n3');
  const lost = cluster.get('n3');
  lost.image.entries.length = 1;
  lost.image.commit = 3;
  lost.machine.length = 1;
  cluster.restart('n3');
  assert.equal(
    lost.raft.status().recovering,
    true,
    'the stored commit index is beyond the end of the log',
  );
  assert.equal(lost.raft.commit, 1);
  cluster.run(200);
  assert.equal(lost.raft.status().recovering, false);
  assert.deepEqual(lost.machine, cluster.get('n1').machine);
  assert.equal(lost.image.recovering, false);
});

test('recovering: recovery waits until the leader has committed in its own term', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a');
  cluster.run(100);
  cluster.crash('n3');
  const lost = cluster.get('n3');
  lost.image.recovering = true;
  lost.image.entries.length = 1;
  lost.machine.length = 1;
  cluster.restart('n3');
  cluster.wire = [];
  const echo = { readSequence: 0, sentAtMs: 0 };
  const entries = cluster.get('n1').raft.entries(1, 2);
  // The leader of term 2 has so far committed only entries of term 1.
  cluster.step({
    kind: 'append',
    from: 'n2',
    to: 'n3',
    term: 2,
    previous: { index: 1, term: 1 },
    entries,
    commit: 2,
    ...echo,
  });
  assert.equal(lost.raft.status().recovering, true);
  const [reply] = cluster.take({ from: 'n3', kind: 'append-reply' });
  assert.equal(reply?.kind === 'append-reply' && reply.recovering, true);
});

test('recovering: recovery ends only when the missing entries are durable', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a');
  cluster.run(100);
  cluster.crash('n3');
  const lost = cluster.get('n3');
  lost.image.recovering = true;
  lost.image.entries.length = 1;
  lost.machine.length = 1;
  lost.autoIo = false;
  cluster.restart('n3');
  cluster.run(300);
  assert.equal(lost.raft.status().last, 2);
  assert.equal(lost.raft.status().recovering, true);
  lost.finishWrites();
  lost.drain();
  assert.equal(lost.raft.status().recovering, false);
});

test('recovering: acknowledgements from a recovering node are never counted', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.run(100);
  cluster.crash('n3');
  cluster.get('n3').image.recovering = true;
  cluster.get('n3').autoIo = false;
  cluster.restart('n3');
  cluster.partition(['n2'], ['n1', 'n3']);
  cluster.propose('n1', 'a');
  const echo = { readSequence: 0, sentAtMs: 0, recovering: true, fit: true };
  for (let round = 0; round < 3; round++) {
    cluster.step({
      kind: 'append-reply',
      from: 'n3',
      to: 'n1',
      term: 1,
      index: 2,
      hint: null,
      ...echo,
    });
  }
  assert.equal(cluster.get('n1').raft.commit, 1);
  cluster.step({
    kind: 'heartbeat-reply',
    from: 'n3',
    to: 'n1',
    term: 1,
    readSequence: 0,
    sentAtMs: 0,
    recovering: false,
    fit: true,
  });
  assert.equal(cluster.get('n1').raft.commit, 2, 'the recovered node counts towards the quorum');
});

test('recovering: the leader resets the progress of a peer that reconnects with data loss', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b');
  cluster.run(100);
  const { raft } = cluster.get('n1');
  raft.connectionOpened('n3', true);
  const peer = raft.status().progress.find(({ id }) => id === 'n3');
  assert.deepEqual([peer?.match, peer?.state, peer?.recovering], [0, 'probe', true]);
  cluster.now += 100;
  cluster.tick('n1');
  const [beat] = cluster.take({ to: 'n3', kind: 'heartbeat' });
  assert.equal(beat?.kind === 'heartbeat' && beat.commit, 0);
});

test('recovering: recovery ends in an idle group if a heartbeat brings the commit index', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b');
  cluster.run(100);
  // All nodes lose power, and n3 also loses entries.
  for (const id of ['n1', 'n2', 'n3']) cluster.crash(id);
  const lost = cluster.get('n3');
  lost.image.recovering = true;
  lost.image.entries.length = 1;
  lost.machine.length = 1;
  for (const id of ['n1', 'n2', 'n3']) cluster.restart(id);
  cluster.timeout('n1');
  while (cluster.role('n1') !== 'leader') {
    cluster.get('n2').finishWrites();
    cluster.get('n2').drain();
    cluster.deliver();
  }
  // Delay n2's disk writes, so that n3 (still recovering) responds to the leader first. Start a
  // read during the delay.
  cluster.get('n2').autoIo = false;
  cluster.stabilize();
  cluster.readIndex('n1', 1);
  assert.equal(lost.raft.status().last, 4);
  assert.equal(cluster.get('n1').raft.commit, 3);
  cluster.get('n2').autoIo = true;
  cluster.stabilize();
  assert.equal(cluster.read(1), 4);
  cluster.run(10_000);
  assert.equal(lost.raft.commit, 4);
  assert.equal(
    lost.raft.status().recovering,
    false,
    'recovery must end once the node has caught up',
  );
  // The two remaining nodes are healthy now, so they must make progress.
  cluster.crash('n1');
  cluster.run(10_000);
  assert.equal(cluster.leaders().length, 1);
});

test('connectionOpened() probes a peer with an unknown log instead of sending a snapshot', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b');
  cluster.run(50);
  cluster.get('n2').raft.compact(cluster.get('n2').raft.commit);
  cluster.crash('n1');
  cluster.timeout('n2');
  cluster.stabilize();
  cluster.restart('n1');
  cluster.run(200);
  assert.deepEqual(cluster.get('n2').wantedSnapshots, []);
  assert.equal(cluster.get('n1').raft.last, cluster.get('n2').raft.last);
});

test('after giveUpAfter(), a node counts for nothing until a snapshot has replaced its log', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  const { raft } = cluster.get('n2');
  const { last } = raft;
  const mark = must(raft.markAt(last), () => 'No mark');
  raft.giveUpAfter(last - 2);
  assert.deepEqual([raft.last, raft.commit, raft.status().recovering], [last - 2, last - 2, true]);
  assert.equal(raft.snapshotReceived(mark), true);
  assert.deepEqual(raft.takeEffects()?.write?.installed, mark);
});

test('after giveUpAfter(), a node and one other voter go on without the leader', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  const { raft, machine } = cluster.get('n2');
  const { last } = raft;
  cluster.crash('n1');
  machine.length = last - 2;
  raft.giveUpAfter(machine.length);
  cluster.run(5000);
  assert.deepEqual([cluster.role('n3'), raft.status().recovering], ['leader', false]);
  assert.equal(raft.commit, last + 1);
});

test('after giveUpAfter(), a node does not vote for a node that lacks those entries', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.run(50);
  cluster.partition(['n1', 'n2'], ['n3']);
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  const { raft, machine } = cluster.get('n2');
  cluster.crash('n1');
  machine.length -= 3;
  raft.giveUpAfter(machine.length);
  cluster.heal();
  cluster.run(5000);
  assert.deepEqual(cluster.leaders(), []);
});

test('giveUpAfter() keeps the later of two ends, and none after an unknown loss', () => {
  const endAfter = (loss: Pick<Restored, 'givenUpEnd'>): Position | null => {
    const restored = {
      ...emptyImage(configOf(VOTERS)),
      hardState: { term: 2, vote: null },
      entries: logOf([1, 1, 2, 2]),
      commit: 1,
      applied: 1,
      recovering: true,
      ...loss,
    };
    const raft = new Raft({ id: 'n1', group: 0 }, restored, new Sfc32(1, 2), 0);
    raft.giveUpAfter(1);
    return raft.givenUpEnd;
  };
  assert.deepEqual(endAfter({ givenUpEnd: { index: 3, term: 2 } }), { index: 4, term: 2 });
  assert.deepEqual(endAfter({ givenUpEnd: { index: 9, term: 1 } }), { index: 4, term: 2 });
  assert.deepEqual(endAfter({ givenUpEnd: { index: 9, term: 2 } }), { index: 9, term: 2 });
  assert.equal(endAfter({}), null);
});

test('a leader resends the entries that a recovering node has given up a second time', () => {
  const cluster = Cluster.of(3);
  cluster.elect('n1');
  cluster.propose('n1', 'a', 'b', 'c');
  cluster.run(50);
  const leader = cluster.get('n1').raft;
  const { last, currentTerm: term } = leader;
  const reply = { kind: 'append-reply', from: 'n2', to: 'n1', term, fit: true } as const;
  const recovering = { ...reply, recovering: true, readSequence: 0, sentAtMs: 0 };
  leader.step({ ...recovering, index: last, hint: null }, 0);
  leader.takeEffects();
  leader.step({ ...recovering, index: last, hint: { index: last - 2, term } }, 0);
  const appends = leader.takeEffects()?.sendNow.filter((one) => one.kind === 'append') ?? [];
  assert.deepEqual(
    appends.map(({ to, previous }) => [to, previous.index]),
    [['n2', last - 2]],
  );
});
