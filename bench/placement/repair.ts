/** Drains one of nine nodes of the built package under load, and then loses two for good. */

import assert from 'node:assert/strict';
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { localCluster } from '../../src/cli/processes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { ELECTION_ARGS, until } from '../../test/cluster/nodes.ts';
import { FaultCluster } from '../../test/fault/cluster.ts';
import { inTurns } from '../tenant-cluster.ts';
import { createDatabases, DATABASES, nameOf } from './databases.ts';
import { followChanges, PageReplica } from './followers.ts';
import { TABLE, Writers } from './writers.ts';

const NODES = 9;
const SHARE_MAX = 0.4;
const REPLACE_AFTER_MS = 5000;
/** How long the load runs before anything moves. The first half wakes the databases. */
const STEADY_MS = 20_000;
const WAIT_MS = 300_000;
const POLL_MS = 500;
const FILLING = 'CREATE TABLE filling AS SELECT randomblob(100000) AS v';

/** The database with the stream and the replica. Every node that goes is its leader. */
const WATCHED = nameOf(0);

/** Prints the figures. @throws {Error} if a guarantee is broken */
export async function drainAndLose(): Promise<void> {
  await using cluster = await FaultCluster.start(async (directory) => {
    const args = [...ELECTION_ARGS, `--replace-after=${REPLACE_AFTER_MS}ms`, '--log-level=warn'];
    const specs = localCluster({ directory, ports: await findFreePorts(2 * NODES), args });
    return specs.map((spec) => ({ ...spec, program: join(ROOT, 'dist/cli/main.js') }));
  });
  await using root = connect({ nodes: cluster.urls });
  try {
    await createDatabases(root);
    await inTurns(DATABASES, 4, (at) => root.database(nameOf(at)).execute(`${TABLE}; ${FILLING}`));
    await root.databases.configure(WATCHED, { changes: true });
    await printShares(cluster);
    await underLoad(cluster, root);
  } catch (error) {
    for (const { id, text } of cluster.lines.slice(-40)) console.error(`${id}: ${text}`);
    throw error;
  }
}

async function printShares(cluster: FaultCluster): Promise<void> {
  // A database that sleeps has all its pages in its file.
  for (const url of cluster.urls)
    await waitFor('the databases to sleep', async () => {
      const metrics = await (await fetch(`${url}/metrics`)).text();
      return /^quorlite_databases{.*"awake".*} 1$/m.test(metrics);
    });
  const sizes = cluster.nodes.map(({ spec: { directory: cwd } }) =>
    globSync('**/main.db', { cwd }).map((file) => [file, statSync(join(cwd, file)).size] as const),
  );
  const sum = (files: Iterable<readonly [string, number]>): number =>
    [...files].reduce((total, [, bytes]) => total + bytes, 0);
  const bytes = sum(new Map(sizes.flat()));
  const shares = sizes.map((files) => sum(files) / bytes);
  const percents = shares.map((share) => (100 * share).toFixed(1)).join(' ');
  console.log(`% of ${(bytes / 1e6).toFixed(0)} MB in the files of each node: ${percents}`);
  assert(Math.max(...shares) <= SHARE_MAX, 'A node has too much');
}

async function underLoad(cluster: FaultCluster, root: Quorlite): Promise<void> {
  const leader = async (): Promise<number> => {
    const watched = root.database(WATCHED);
    const { id } = await until('a leader', () => watched.cluster.leader());
    return cluster.nodes.findIndex(({ spec }) => spec.id === id);
  };
  await root.database(WATCHED).query('SELECT 1');
  const drained = cluster.node(await leader());
  // The stream and the replica know only the node that is drained.
  await using pinned = connect({ nodes: [drained.url], database: WATCHED, discover: false });
  const replica = new PageReplica(`${drained.url}/pull-updates?db=${WATCHED}`);
  const writers = new Writers(root);
  const streamed: unknown[] = [];
  const [writing, following] = [new AbortController(), new AbortController()];
  const written = writers.run(writing.signal);
  const followed = Promise.all([
    followChanges(pinned, streamed, following.signal),
    replica.follow(following.signal),
  ]);
  try {
    await pause(STEADY_MS / 2);
    writers.take();
    await pause(STEADY_MS / 2);
    console.log(`Before: ${writers.take().text}`);
    const { id } = drained.spec;
    await timeMoves(root, id, `Drain of ${id}`, () => root.cluster.drain(id));
    const { text, failures } = writers.take();
    console.log(`  ${text}; ${replica.failures.length} syncs of the replica failed`);
    assert.deepEqual(failures, []);
    for (let lost = 0; lost < 2; lost++) {
      const at = await leader();
      const { id: victim } = cluster.node(at).spec;
      await timeMoves(root, victim, `Loss of ${victim}`, () => cluster.kill(at));
      console.log(`  ${writers.take().text}`);
    }
    writing.abort();
    await written;
    const rows = await root.database(WATCHED).query('SELECT id FROM t ORDER BY id');
    const ids = rows.map((row) => row['id']);
    await waitFor('the stream', () => Promise.resolve(streamed.length >= ids.length));
    following.abort();
    await followed;
    await replica.sync();
    assert.deepEqual(streamed, ids);
    assert.deepEqual(replica.idsIn(join(cluster.directory, 'replica.db')), ids);
    console.log(`The stream and the replica have all ${ids.length} rows of ${WATCHED}`);
    console.log(`  ${replica.syncs} syncs, and ${replica.failures.length} that failed`);
  } finally {
    writing.abort();
    following.abort();
    await Promise.allSettled([written, followed]);
  }
  const audit = await writers.audit();
  console.log(`Ledger: ${JSON.stringify(audit)}`);
  assert.equal(audit.lost + audit.duplicated + audit.unexpected, 0);
  await requireThreeCopies(drained.url);
}

/** Runs `cause`, and prints how long it takes until no database depends on the node `id`. */
async function timeMoves(
  root: Quorlite,
  id: string,
  title: string,
  cause: () => Promise<unknown>,
): Promise<void> {
  const look = async (): Promise<{ readonly own: number; readonly isSettled: boolean }> => {
    const { nodes, remaining, lacking } = await root.cluster.placement();
    const node = must(
      nodes.find((one) => one.id === id),
      () => `${id} is no member`,
    );
    return { own: node.databases, isSettled: node.databases + remaining + lacking === 0 };
  };
  const { own } = await look();
  const startedMs = performance.now();
  await cause();
  await waitFor(`the moves from ${id}`, async () => (await look()).isSettled);
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  console.log(`${title}: its ${own} databases have three copies elsewhere after ${seconds} s`);
}

async function requireThreeCopies(url: string): Promise<void> {
  await inTurns(DATABASES, 4, async (at) => {
    const response = await fetch(`${url}/verify?full&db=${nameOf(at)}`, { method: 'POST' });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    const { nodes } = JSON.parse(text) as { readonly nodes: readonly { hash: string | null }[] };
    const hashes = nodes.flatMap(({ hash }) => hash ?? []);
    assert.deepEqual([hashes.length, new Set(hashes).size], [3, 1], text);
  });
  console.log(`All ${DATABASES} databases have three equal copies`);
}

async function waitFor(what: string, holds: () => Promise<boolean>): Promise<void> {
  await until(what, async () => (await holds()) || pause(POLL_MS, null), WAIT_MS);
}
