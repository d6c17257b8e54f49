import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeId } from '../../../base/pure/ids.ts';
import { SECOND, TestCluster, type TestNode } from '../cluster.suite.ts';

const TIMEOUT_MS = 20_000;

/** The outcome of a transfer, and the leader that the asking node knew at that moment. */
interface Outcome {
  readonly error: string | null;
  readonly leader: NodeId | null;
}

/** Asks `node` for a transfer. The returned list gets the outcome. */
function transfer(node: TestNode, to: NodeId | null, timeoutMs = TIMEOUT_MS): Outcome[] {
  const outcomes: Outcome[] = [];
  const { transfers, replica } = node.groups.get(SECOND) ?? assert.fail();
  transfers.transfer(to, timeoutMs, (error) => {
    outcomes.push({ error, leader: replica.leadership.leader });
  });
  return outcomes;
}

function ledByA(role?: 'witness'): TestCluster {
  const cluster = new TestCluster(role);
  cluster.openSecond('a');
  cluster.settled(SECOND);
  return cluster;
}

/** Makes the syncs of a node take 50 ms, as they do in the background on a slow disk. */
function slowSyncs({ clock }: TestCluster, node: TestNode): void {
  const { journal } = node.storage;
  const flush = journal.flush.bind(journal);
  journal.flush = (): void => {
    clock.after(50, () => node.isStopped || flush());
  };
}

for (const asked of ['a', 'b', 'c']) {
  test(`transfer() on ${asked} ends when that node knows the new leader`, () => {
    const cluster = ledByA();
    for (const node of cluster.all()) slowSyncs(cluster, node);
    const outcomes = transfer(cluster.node(asked), 'b');
    cluster.clock.advance(1000);
    assert.deepEqual(outcomes, [{ error: null, leader: 'b' }]);
  });

  test(`transfer() on ${asked} does nothing if its target leads already`, () => {
    const cluster = ledByA();
    const { term } = cluster.node('a').replica(SECOND).leadership;
    const outcomes = transfer(cluster.node(asked), 'a');
    cluster.clock.settle();
    assert.deepEqual(outcomes, [{ error: null, leader: 'a' }]);
    assert.equal(cluster.node('a').replica(SECOND).leadership.term, term);
  });

  test(`transfer() on ${asked} waits for another transfer`, () => {
    const cluster = ledByA();
    for (const node of cluster.all()) slowSyncs(cluster, node);
    assert(cluster.node('a').replica(SECOND).transferLeadership('b').ok);
    const outcomes = transfer(cluster.node(asked), 'c');
    cluster.clock.advance(1000);
    assert.deepEqual(outcomes, [{ error: null, leader: 'c' }]);
  });
}

test('transfer() without a target is done when another transfer has moved the leadership', () => {
  const cluster = ledByA();
  assert(cluster.node('a').replica(SECOND).transferLeadership('b').ok);
  const outcomes = transfer(cluster.node('a'), null);
  cluster.clock.advance(1000);
  assert.deepEqual(outcomes, [{ error: null, leader: 'b' }]);
  assert.equal(cluster.leaderOf(SECOND), cluster.node('b'));
});

test('transfer() waits a limited time for a voter that the leader has not heard', () => {
  const cluster = ledByA();
  cluster.network.drop = (from) => from === 'c';
  cluster.clock.advance(3000);
  const refused = transfer(cluster.node('b'), 'c', 2000);
  cluster.clock.advance(1100);
  assert.match(refused[0]?.error ?? '', /^membership: .*cannot become leader/);
  const outcomes = transfer(cluster.node('b'), 'c');
  cluster.clock.advance(2000);
  cluster.network.drop = () => false;
  cluster.clock.advance(1000);
  assert.deepEqual(outcomes, [{ error: null, leader: 'c' }]);
});

test('transfer() waits a limited time for an election', () => {
  const cluster = ledByA();
  cluster.network.drop = () => true;
  cluster.clock.advance(3000);
  const refused = transfer(cluster.node('b'), 'c');
  cluster.clock.advance(5100);
  assert.match(refused[0]?.error ?? '', /^no-leader:/);
  const outcomes = transfer(cluster.node('b'), 'c');
  cluster.network.drop = () => false;
  cluster.clock.advance(4000);
  assert.deepEqual(outcomes, [{ error: null, leader: 'c' }]);
});

test('transfer() refuses at once a stranger, a witness, and a leader without followers', () => {
  const cluster = ledByA('witness');
  cluster.node('b').stop();
  cluster.clock.advance(200);
  for (const to of ['z', 'c', null]) {
    const outcomes = transfer(cluster.node('a'), to);
    assert.match(outcomes[0]?.error ?? '', /^membership: .*cannot become leader/, String(to));
  }
});

for (const isUnderWay of [false, true]) {
  const which = isUnderWay ? 'a transfer that is under way' : 'its own transfer';
  test(`handOver() keeps the node until it has voted in ${which}`, () => {
    const cluster = ledByA();
    const [leaving, heir] = [cluster.node('a'), cluster.node('b')];
    // Like a node that has just started, and has not opened the group yet.
    cluster.network.drop = (_from, to) => to === 'c';
    leaving.count(SECOND, 'x');
    slowSyncs(cluster, leaving);
    if (isUnderWay) assert(leaving.replica(SECOND).transferLeadership('b').ok);
    cluster.clock.settle();
    leaving.host.handOver(2000, () => leaving.stop());
    cluster.until(() => leaving.isStopped);
    cluster.network.drop = () => false;
    cluster.clock.advance(300);
    assert.equal(heir.count(SECOND, 'x'), '2');
  });
}

test('handOver() does not wait for a successor that has stopped', () => {
  const cluster = ledByA();
  const leaving = cluster.node('a');
  cluster.network.drop = (from) => from === 'a';
  leaving.host.handOver(2000, () => leaving.stop());
  for (const id of ['b', 'c']) cluster.node(id).stop();
  cluster.clock.advance(100);
  assert(leaving.isStopped);
});
