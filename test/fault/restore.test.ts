// Tier: long

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { Load } from './load.ts';

/** `serve` arguments that keep the log so short that a node that was down needs a snapshot. */
const SHORT_LOG = ['--compact-bytes', '64KiB', '--trailing-bytes', '0'];

/**
 * A cluster of three nodes. One was killed, and has missed entries that the others have since
 * removed from their logs.
 */
interface Outdated extends AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly load: Load;
  readonly away: number;
  /** The database directory of the killed node. */
  readonly folder: string;
}

async function startOutdated(): Promise<Outdated> {
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(
    await FaultCluster.start((directory) =>
      loopbackSpecs(directory, [...STABLE_LEADER, ...SHORT_LOG, '--log-level', 'info']),
    ),
  );
  const { at: leader } = await cluster.leader();
  const [away = -1] = cluster.others(leader);
  const load = undo.use(await Load.start(cluster.urls));
  await load.acknowledges(50);
  await cluster.kill(away);
  const { lastIndex } = (await cluster.state(leader)) ?? assert.fail('the leader did not answer');
  await load.acknowledges(400);
  // Compaction waits for a checkpoint, which runs in the background.
  for (const at of cluster.others(away))
    await poll('the log to be compacted', async () => {
      const state = await cluster.state(at);
      return state !== null && state.firstIndex > lastIndex + 1 ? true : null;
    });
  await load.stop();
  const folder = path.join(cluster.node(away).spec.directory, 'databases', '1');
  const kept = undo.move();
  return { cluster, load, away, folder, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

test('S12: an installed snapshot survives a kill right after the installation', async () => {
  await using started = await startOutdated();
  const { cluster, load, away, folder } = started;
  cluster.node(away).start();
  await until('the node to receive a snapshot', () =>
    /"outcome":"installed","msg":"Received a snapshot"/.test(cluster.output(away)) ? true : null,
  );
  await cluster.ready();
  await load.verify(cluster.urls);
  await cluster.kill(away);
  // The database file must be intact, even if the kill interrupted a checkpoint.
  const database = new DatabaseSync(path.join(folder, 'main.db'), { readOnly: true });
  const check = database.prepare('PRAGMA integrity_check').all();
  assert.deepEqual(check.map(Object.values), [['ok']]);
  database.close();
  await cluster.restart(away);
  await load.verify(cluster.urls);
});

test('S12: a partial snapshot left by a killed node is removed at the next start', async () => {
  await using started = await startOutdated();
  const { cluster, load, away, folder } = started;
  const unfinished = ['main.db.tmp', 'main.db-wal.tmp', 'main.state.next'];
  for (const name of unfinished) writeFileSync(path.join(folder, name), 'half a copy');
  await cluster.restart(away);
  await load.verify(cluster.urls);
  cluster.exits.length = 0;
  cluster.signal(away, 'SIGTERM');
  await until('the node to stop', () => (cluster.exits.length > 0 ? true : null));
  const files = readdirSync(folder).filter((name) => !name.startsWith('owner-'));
  assert.deepEqual(files.sort(), ['main.db', 'main.state']);
});
