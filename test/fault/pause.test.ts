// Tier: long

import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { poll } from '../cluster/poll.ts';
import { ELECTION_MS, FaultCluster } from './cluster.ts';
import { Load } from './load.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/** Longer than any election timer, which runs for less than two election timeouts. */
const PAUSE_MS = 2 * ELECTION_MS + 100;

const cluster = await FaultCluster.start();
after(() => cluster[Symbol.asyncDispose]());
afterEach(async () => {
  for (const at of cluster.nodes.keys()) cluster.signal(at, 'SIGCONT');
  await cluster.ready();
});

test('D1, E15: a leader that was paused returns no stale data when it resumes', async () => {
  const { at: old } = await cluster.leader();
  const others = cluster.others(old);
  const setUp = ['CREATE TABLE t (id INTEGER PRIMARY KEY)', 'INSERT INTO t VALUES (1)'];
  const made = await write(cluster.url(old), setUp);
  assert.ok(isAcknowledged(made), made.text);
  cluster.signal(old, 'SIGSTOP');
  const next = await cluster.leader(...others);
  const second = await write(cluster.url(next.at), ['INSERT INTO t VALUES (2)']);
  assert.ok(isAcknowledged(second), second.text);
  cluster.signal(old, 'SIGCONT');
  // The resumed node's first response must include the write made while it was paused.
  const found = await read(cluster.url(old), 'linearizable', 'SELECT count(*) FROM t');
  assert.equal(numberIn(found), 2, found.text);
});

test('E15: a follower that resumes after a long pause causes no election', async () => {
  const before = await cluster.leader();
  await using load = await Load.start([cluster.url(before.at)]);
  for (const at of cluster.others(before.at)) {
    cluster.signal(at, 'SIGSTOP');
    await pause(PAUSE_MS);
    const missed = await cluster.state(before.at);
    cluster.signal(at, 'SIGCONT');
    await poll('the follower to catch up', async () => {
      const state = await cluster.state(at);
      return state !== null && state.lastIndex >= (missed?.lastIndex ?? Infinity) ? true : null;
    });
    await load.acknowledges(50);
    assert.deepEqual(await cluster.leader(), before);
  }
  await load.verify(cluster.urls);
});

test('/status responds while the other nodes are paused', async () => {
  const { at: leader } = await cluster.leader();
  for (const at of cluster.others(leader)) cluster.signal(at, 'SIGSTOP');
  const leaving = new AbortController();
  const asked = async (path: string): Promise<string> => {
    await fetch(cluster.url(leader) + path, { signal: leaving.signal });
    return path;
  };
  // /nodes blocks on the paused peers, but that must not delay /status.
  const waiting = asked('/nodes?ver=2&timeout=10s').catch(() => 'given up');
  const states = Array.from({ length: 5 }, () => asked('/status'));
  assert.equal(await Promise.race([waiting, Promise.all(states).then(() => 'status')]), 'status');
  leaving.abort();
  await waiting;
});
