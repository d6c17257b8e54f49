// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { localCluster } from '../../src/cli/processes.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { chooseByName } from '../../src/cluster/archive/choose.ts';
import { openStore } from '../../src/cluster/archive/open-store.ts';
import { openArchive } from '../../src/cluster/archive/restore.ts';
import { LATEST } from '../../src/database/history/moment.ts';
import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster } from './cluster.ts';
import { directoryOf, insert, replaced, run, SECRET, WAIT_MS } from './succession.ts';

test('a restore with a new secret stops the old nodes, but a trial does not', async () => {
  await using cluster = await FaultCluster.start(async (directory) => {
    mkdirSync(`${directory}/archive`);
    const url = `file://${directory}/archive`;
    const restore = ['--restore-from', url, '--cluster-secret', 'the secret after the loss'];
    const specs = localCluster({ directory, ports: await findFreePorts(8), args: [] });
    const join = specs.slice(0, 2).map(({ peer }) => peer);
    const old = [...SECRET, '--archive', url, '--bootstrap-expect', '2', '--join', join.join()];
    const args = [old, old, restore, [...restore, '--archive', url]];
    return specs.map((spec, at) => ({ ...spec, args: must(args[at], () => 'No arguments') }));
  }, 2);
  await insert(cluster, 0, 'before');
  await archives(cluster, 0, 'first');
  await cluster.kill(0, 1);
  await cluster.restart(2);
  await cluster.restart(0, 1);
  await archives(cluster, 0, 'second');
  await cluster.kill(0, 1, 2);

  await cluster.restart(3);
  await archives(cluster, 3, 'third');
  const stale = await runProgram(['recover', '--data', directoryOf(cluster, 1), '--dry-run']);
  for (const at of [0, 1]) cluster.node(at).start();
  for (const at of [0, 1]) await replaced(cluster, at, 3);
  await insert(cluster, 3, 'after');
  assert.match(stale.stdout, /would be refused: its cluster was replaced/);
});

test('an idle node goes on that restarts just after a trial has closed its branch', async () => {
  await using cluster = await FaultCluster.start(async (directory) => {
    mkdirSync(`${directory}/archive`);
    const url = `file://${directory}/archive`;
    const args = ['--archive', url, '--restore-from', url];
    const specs = localCluster({ directory, ports: await findFreePorts(4), args: [] });
    return specs.map((spec) => ({ ...spec, args }));
  }, 1);
  await archives(cluster, 0, 'first');
  // A node that runs would answer the trial, and open its branch again.
  cluster.signal(0, 'SIGSTOP');
  await cluster.restart(1);
  await archives(cluster, 1, 'trial');
  cluster.signal(0, 'SIGCONT');
  await cluster.node(0).stop(WAIT_MS);
  await cluster.restart(0);
  await archives(cluster, 0, 'second', '?branch=root');
  await insert(cluster, 0, 'after');
  for (const at of [0, 1]) assert.ok(cluster.node(at).running, cluster.output(at));
  const url = `file://${cluster.directory}/archive`;
  const { stdout } = await runAndListen(['archive', 'list', url]);
  assert.match(stdout, /^Branch root: open\.$[^]*^second$[^]*^Branch \w+: open\.$[^]*^trial$/m);
});

/** Waits until the cluster of a node has archived a new database. `query` chooses a branch. */
async function archives(
  cluster: FaultCluster,
  at: number,
  name: string,
  query = '',
): Promise<void> {
  await run('database', 'create', name, '--url', cluster.url(at));
  const reading = new AbortController();
  const url = `file://${cluster.directory}/archive${query}`;
  const access = { store: openStore(url, reading.signal), keys: [], url };
  const find = async () => chooseByName(await openArchive(access), name, LATEST);
  // Both steps throw until the archive has the database.
  const look = () => find().catch(() => null);
  await poll(`the archive to have ${name}`, look, WAIT_MS).finally(() => reading.abort());
}
