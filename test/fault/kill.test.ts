// Tier: long

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { after, before, describe, test } from 'node:test';

import { poll } from '../cluster/poll.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster, loopbackSpecs, stateOf } from './cluster.ts';
import { Load } from './load.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/** The first round kills the leader, and the second a follower. Later rounds draw a node. */
const KILL_ROUNDS = repetitions({ usual: 2, soak: 3 });
const OUTAGES = repetitions({ usual: 1, soak: 3 });

/** Polls the nodes and records the leader that they report for each term. */
class LeaderWatch {
  readonly #leaders = new Map<number, Set<string>>();
  #watching = true;
  readonly #running: Promise<unknown>;

  constructor(cluster: FaultCluster) {
    this.#running = Promise.all(
      cluster.nodes.map(async ({ url, spec }) => {
        await poll(
          'the end of the test',
          async () => {
            const state = await stateOf(url);
            if (state?.role === 'Leader') this.#note(state.term, spec.id);
            return this.#watching ? null : true;
          },
          300_000,
        );
      }),
    );
  }

  /** Asserts that no term had two leaders, and returns the number of terms with a leader. */
  async terms(): Promise<number> {
    this.#watching = false;
    await this.#running;
    for (const [term, ids] of this.#leaders) {
      assert.equal(ids.size, 1, `term ${term} had the leaders ${[...ids].join(' and ')}`);
    }
    return this.#leaders.size;
  }

  #note(term: number, id: string): void {
    const ids = this.#leaders.get(term) ?? new Set();
    this.#leaders.set(term, ids.add(id));
  }
}

describe('on one cluster', () => {
  let cluster: FaultCluster;
  before(async () => {
    cluster = await FaultCluster.start();
  });
  after(() => cluster[Symbol.asyncDispose]());

  test('E1: kill -9 of random nodes under load: one leader per term, no lost writes', async () => {
    const watch = new LeaderWatch(cluster);
    await using load = await Load.start(cluster.urls);
    for (let round = 0; round < KILL_ROUNDS; round++) {
      const { at: leader } = await cluster.leader();
      const victim = (leader + ([0, 1 + randomInt(2)][round] ?? randomInt(3))) % 3;
      await load.acknowledges(50);
      await cluster.kill(victim);
      await load.acknowledges(50);
      // Kill a second node, possibly during an election, so that the majority is lost.
      const second = (victim + 1 + randomInt(2)) % 3;
      await cluster.kill(second);
      await cluster.restart(victim, second);
    }
    await load.acknowledges(50);
    await cluster.ready();
    const audit = await load.verify(cluster.urls);
    const terms = await watch.terms();
    assert.ok(terms >= 2, `only ${terms} terms had a leader`);
    assert.ok(audit.acknowledged >= 100 * KILL_ROUNDS + 50);
  });

  test('L13: kill -9 of all nodes under load loses no acknowledged write', async () => {
    await using load = await Load.start(cluster.urls);
    for (let round = 0; round < OUTAGES; round++) {
      await load.acknowledges(100);
      await cluster.kill(0, 1, 2);
      await cluster.restart(0, 1, 2);
    }
    await load.acknowledges(50);
    await load.verify(cluster.urls);
  });

  // This case leaves a node down, so it comes last.
  test('R10: a killed follower still has the entries that it acknowledged', async () => {
    const { at: leader } = await cluster.leader();
    const [follower = -1, sleeper = -1] = cluster.others(leader);
    assert.ok(isAcknowledged(await write(cluster.url(leader), ['CREATE TABLE t (id INTEGER)'])));
    // With one follower paused, every acknowledged write is on the disks of the other two nodes.
    cluster.signal(sleeper, 'SIGSTOP');
    const rows = 50;
    for (let id = 0; id < rows; id++) {
      const answer = await write(cluster.url(leader), [`INSERT INTO t VALUES (${id})`]);
      assert.ok(isAcknowledged(answer), answer.text);
    }
    // The leader stays down and `sleeper` missed the writes, so the rows must come from the disk of
    // `follower`.
    await cluster.kill(follower, leader);
    cluster.signal(sleeper, 'SIGCONT');
    await cluster.restart(follower, sleeper);
    const found = await read(cluster.url(sleeper), 'linearizable', 'SELECT count(*) FROM t');
    assert.equal(numberIn(found), rows, found.text);
  });
});

test('R16: a write whose leader dies before the commit is applied at most once', async () => {
  // A long timeout keeps the leader from stepping down before the write arrives.
  const patient = ['--election-timeout', '5s', '--heartbeat', '100ms'];
  await using cluster = await FaultCluster.start((directory) => loopbackSpecs(directory, patient));
  const { at: leader } = await cluster.leader();
  const setUp = await write(cluster.url(leader), ['CREATE TABLE t (id INTEGER)']);
  assert.ok(isAcknowledged(setUp), setUp.text);
  await cluster.ready();
  const lastIndex = (await cluster.state(leader))?.lastIndex ?? Infinity;
  const followers = cluster.others(leader);
  for (const at of followers) cluster.signal(at, 'SIGSTOP');
  const answer = write(cluster.url(leader), ['INSERT INTO t VALUES (1)']);
  await poll('the leader to have the write', async () => {
    const state = await cluster.state(leader);
    return state !== null && state.lastIndex > lastIndex ? true : null;
  });
  await cluster.kill(leader);
  assert.equal((await answer).status, 0);
  for (const at of followers) cluster.signal(at, 'SIGCONT');
  await cluster.restart(leader);
  await cluster.ready();
  // The write was applied once or not at all, and all nodes agree.
  const counts = await Promise.all(
    cluster.urls.map(async (url) =>
      numberIn(await read(url, 'linearizable', 'SELECT count(*) FROM t')),
    ),
  );
  assert.ok(counts[0] === 0 || counts[0] === 1, String(counts));
  assert.deepEqual(new Set(counts).size, 1, String(counts));
});
