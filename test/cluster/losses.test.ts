// Tier: long
// Guards data: a loss must stay reported.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { problemsOf, withProblems } from '../../src/base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { TestCluster, until } from './nodes.ts';

const GOLDEN =
  '{"format":1,"sum":3405372856,"state":[{"kind":"of-a-later-release","level":"error",' +
  '"check":"sinks","subject":"main","message":"Rows are lost","advice":"Load them.",' +
  '"since":"2027-01-01T00:00:00.000Z","seenBy":"n1"}]}\n';

/** Restarts the node with a file `losses.json`, or without one, and returns its problems. */
async function restart(cluster: TestCluster, file: string | null) {
  await cluster.stop(0);
  if (file !== null) fs.writeFileSync(`${cluster.directory(0)}/losses.json`, file);
  const logger = withProblems(silentLogger, SYSTEM_CLOCK);
  await cluster.open(0, { logger });
  const list = problemsOf(logger);
  const stored = async () => {
    await until('the catalog', () => !fs.existsSync(`${cluster.directory(0)}/losses.json`) || null);
    return list.current().filter(({ id }) => id !== undefined);
  };
  return { list, stored };
}

test('the golden losses.json reaches the catalog, and a damaged one is a loss', async () => {
  await using cluster = await TestCluster.start(1);
  const first = await restart(cluster, GOLDEN);
  assert.deepEqual(await first.stored(), [{ ...JSON.parse(GOLDEN).state[0], id: 1 }]);
  const second = await restart(cluster, GOLDEN.replace('Rows', 'Rws'));
  const kinds = (await second.stored()).map(({ kind }) => kind);
  assert.deepEqual(kinds, ['of-a-later-release', 'loss-unreadable']);
});

test('further losses of a kind share one row, and a repeat keeps its id', async () => {
  await using cluster = await TestCluster.start(1);
  const { list, stored } = await restart(cluster, null);
  const lose = (subject: string, message: string) =>
    list.raise({ kind: 'recovery-loss', subject, message });
  for (let at = 0; at < 15; at++) lose(String(at), 'first');
  await stored();
  lose('0', 'again');
  for (let at = 15; at < 1000; at++) lose(String(at), 'first');
  const losses = await stored();
  assert.equal(losses.length, 21);
  assert.partialDeepStrictEqual(losses[0], { id: 1, subject: '0', message: 'first' });
  assert.notEqual(losses[0]?.last, undefined);
  assert.match(losses[20]?.message ?? '', /name further losses of the kind recovery-loss/);

  const { databases } = cluster.node(0);
  assert.equal(await databases.dismissLoss(1, 10_000), true);
  assert.equal(await databases.dismissLoss(1, 10_000), false);
  assert.equal((await stored()).length, 20);
});
