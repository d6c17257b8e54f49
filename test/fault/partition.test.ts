// Tier: long

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import { poll } from '../cluster/poll.ts';
import { ELECTION_MS, FaultCluster, type Lead } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Load } from './load.ts';
import { Network, NETWORK_NEEDS } from './network.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/** Extra time beyond the protocol's timeouts, for scheduling and I/O on a busy machine. */
const SLACK_MS = 3000;

const file = import.meta.filename;
const COUNT = 'SELECT count(*) FROM t';

/** Starts a cluster in its own network, with one row in table `t`, and finds the leader. */
async function startInNetwork(
  count: number,
): Promise<{ readonly network: Network; readonly cluster: FaultCluster; readonly lead: Lead }> {
  const network = new Network(count);
  const cluster = await FaultCluster.start((directory) => network.specs(directory));
  const lead = await cluster.leader();
  const setUp = ['CREATE TABLE t (id INTEGER PRIMARY KEY)', 'INSERT INTO t VALUES (1)'];
  const made = await write(cluster.url(lead.at), setUp);
  assert.ok(isAcknowledged(made), made.text);
  return { network, cluster, lead };
}

/** Waits until the node steps down as leader, and returns the elapsed milliseconds. */
async function waitForStepDown(cluster: FaultCluster, at: number): Promise<number> {
  const since = performance.now();
  await poll('the old leader to step down', async () => {
    const state = await cluster.state(at);
    return state !== null && state.role !== 'Leader' ? true : null;
  });
  return performance.now() - since;
}

isolatedTest({
  file,
  name: 'D1: a leader cut off from both followers answers no read and acknowledges no write',
  own: 'network',
  needs: NETWORK_NEEDS,
  scenario: async () => {
    const { network, cluster, lead } = await startInNetwork(3);
    await using _ = cluster;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    const [one = -1, other = -1] = cluster.others(lead.at);
    const old = cluster.url(lead.at);
    network.partition(lead.at, one);
    network.partition(lead.at, other);
    const asked = [
      read(old, 'linearizable', COUNT, 3000),
      read(old, 'strong', COUNT, 3000),
      write(old, ['INSERT INTO t VALUES (2)'], 5000),
    ] as const;
    const took = await waitForStepDown(cluster, lead.at);
    // The leader checks its quorum once per election timeout. The first check may still count
    // replies from before the partition, so stepping down can take two timeouts.
    assert.ok(took < 2 * ELECTION_MS + SLACK_MS, `the leader took ${took} ms to step down`);
    const next = await cluster.leader(one, other);
    assert.ok(next.term > lead.term);
    const third = await write(cluster.url(next.at), ['INSERT INTO t VALUES (3)']);
    assert.ok(isAcknowledged(third), third.text);
    await load.acknowledges(50);
    const [linearizable, strong, written] = await Promise.all(asked);
    assert.equal(numberIn(linearizable), null, linearizable.text);
    assert.equal(numberIn(strong), null, strong.text);
    assert.equal(written.code, 'unknown-outcome', JSON.stringify(written));
    network.heal();
    await cluster.ready();
    assert.equal((await cluster.leader()).at, next.at, 'the old leader must follow the new one');
    // The old leader's write never reached a majority and was overwritten in the log.
    const found = await read(old, 'linearizable', 'SELECT sum(id) FROM t');
    assert.equal(numberIn(found), 4, found.text);
    await load.verify(cluster.urls);
  },
});

isolatedTest({
  file,
  name: 'E17: a leader that can send but cannot receive is replaced',
  own: 'network',
  needs: NETWORK_NEEDS,
  scenario: async () => {
    const { network, cluster, lead } = await startInNetwork(3);
    await using _ = cluster;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    const [one = -1, other = -1] = cluster.others(lead.at);
    network.cut({ from: one, to: lead.at }, { from: other, to: lead.at });
    const took = await waitForStepDown(cluster, lead.at);
    assert.ok(took < 2 * ELECTION_MS + SLACK_MS, `the leader took ${took} ms to step down`);
    const next = await cluster.leader(one, other);
    assert.ok(next.term > lead.term);
    await load.acknowledges(50);
    network.heal();
    await cluster.ready();
    await load.verify(cluster.urls);
  },
});

isolatedTest({
  file,
  name: 'E10: a node that can reach only one peer does not disrupt the cluster',
  own: 'network',
  needs: NETWORK_NEEDS,
  scenario: async () => {
    const { network, cluster, lead } = await startInNetwork(3);
    await using _ = cluster;
    const [bridge = -1, apart = -1] = cluster.others(lead.at);
    // This test checks that a node that is cut off from the leader cannot take over leadership. Do
    // not write yet: the cut-off node would miss the writes, and a node with an outdated log cannot
    // win an election anyway, so the test would prove nothing.
    await cluster.ready();
    network.partition(lead.at, apart);
    await poll('the node to lose contact with the leader', async () => {
      const state = await cluster.state(apart);
      return state !== null && state.leader === '' ? true : null;
    });
    // Give the cut-off node time to start another election. That takes up to two election timeouts.
    await pause(2.5 * ELECTION_MS);
    assert.deepEqual(await cluster.leader(lead.at, bridge), lead);
    await using load = await Load.start([cluster.url(lead.at), cluster.url(bridge)]);
    await load.acknowledges(100);
    assert.deepEqual(await cluster.leader(lead.at, bridge), lead);
    network.heal();
    await cluster.ready();
    assert.deepEqual(await cluster.leader(), lead, 'the node caused an election on its return');
    await load.verify(cluster.urls);
  },
});

isolatedTest({
  file,
  name: 'E10: the only node of five that can reach a majority becomes the leader',
  own: 'network',
  needs: NETWORK_NEEDS,
  scenario: async () => {
    const { network, cluster, lead } = await startInNetwork(5);
    await using _ = cluster;
    const [bridge = -1, ...rest] = cluster.others(lead.at);
    const apart = [lead.at, ...rest];
    for (const one of apart)
      for (const other of apart) if (one < other) network.partition(one, other);
    // Wait for the followers too, or they would forward the writes to the old leader.
    const next = await cluster.leader(bridge, ...rest);
    assert.equal(next.at, bridge);
    assert.ok(next.term > lead.term);
    for (const [order, at] of [bridge, ...rest].entries()) {
      const answer = await write(cluster.url(at), [`INSERT INTO t VALUES (${order + 2})`]);
      assert.ok(isAcknowledged(answer), answer.text);
    }
    network.heal();
    await cluster.ready();
    const found = await read(cluster.url(lead.at), 'linearizable', COUNT);
    assert.equal(numberIn(found), 1 + cluster.nodes.length - 1, found.text);
  },
});

isolatedTest({
  file,
  name: 'packet loss delays writes but loses none',
  own: 'network',
  needs: `${NETWORK_NEEDS}; iptables -A INPUT -m statistic --mode random --probability 0.1 -j DROP`,
  scenario: async () => {
    const { network, cluster } = await startInNetwork(3);
    await using _ = cluster;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(20);
    network.lose(0.1);
    await load.acknowledges(100);
    await load.verify(cluster.urls);
  },
});
