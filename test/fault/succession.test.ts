// Tier: long

import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { localCluster, type NodeSpec } from '../../src/cli/processes.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';
import { read } from './sql.ts';
import { directoryOf, insert, replaced, run, SECRET, WAIT_MS } from './succession.ts';

const ROWS = 'SELECT group_concat(x) AS rows FROM (SELECT x FROM t ORDER BY rowid)';
/** A voter, a witness and a replica boot alone, then a majority, then each other set of them. */
const OLD_SETS = [[1], [2], [3], [1, 2], [1, 3], [2, 3], [1, 2, 3]];
const BOOTS = OLD_SETS.slice(0, repetitions({ usual: 4, soak: OLD_SETS.length }));

test('a recovered node serves while each set of old machines boots', async () => {
  await using cluster = await start(['voter', 'voter', 'witness', 'replica']);
  await cluster.kill(0, 1, 2, 3);
  for (const at of [1, 2, 3]) copy(directoryOf(cluster, at), `${cluster.directory}/image${at}`);
  await recover('--data', directoryOf(cluster, 0));
  await cluster.restart(0);
  for (const old of BOOTS) {
    for (const at of old) copy(`${cluster.directory}/image${at}`, directoryOf(cluster, at));
    for (const at of old) cluster.node(at).start();
    for (const at of old) assert.doesNotMatch(await replaced(cluster, at, 0), /has taken writes/);
    await insert(cluster, 0, old.join(''));
  }
  await expectRows(cluster, 0, ['before', ...BOOTS.map((old) => old.join(''))].join());
  await run('status', '--url', cluster.url(0));
  assert.doesNotMatch(cluster.output(0), /empty|aside/);

  await cluster.kill(0);
  for (const at of [1, 2]) cluster.node(at).start();
  for (const at of [1, 2]) await replaced(cluster, at, null);
  const stale = await runProgram(['recover', '--data', directoryOf(cluster, 1), '--yes']);
  assert.match(stale.stderr, /Cannot recover this node: its cluster was replaced/);
  const doctor = await runAndListen(['doctor', 'node', '--data', directoryOf(cluster, 1)]);
  assert.match(doctor.stdout, /Its cluster was replaced/);
});

test('an old majority says that it took writes, and they can be saved', async () => {
  await using cluster = await start(['voter', 'voter', 'voter'], () => ({ id: 'n2', args: [] }));
  await cluster.kill(0, 1, 2);
  await recover('--data', directoryOf(cluster, 0));
  await cluster.restart(1, 2);
  await insert(cluster, 1, 'stale');
  await cluster.kill(2);
  await cluster.restart(0);
  cluster.node(2).start();
  for (const at of [1, 2])
    assert.match(await replaced(cluster, at, 0), /has taken writes.*recover --separate/);
  await expectRows(cluster, 0, 'before');

  copy(directoryOf(cluster, 1), directoryOf(cluster, 3));
  await recover('--separate', '--data', directoryOf(cluster, 3));
  await cluster.restart(3);
  const file = `${cluster.directory}/saved.db`;
  await run('backup', file, '--url', cluster.url(3));
  using saved = new DatabaseSync(file);
  assert.equal(saved.prepare(ROWS).get()?.['rows'], 'before,stale');
});

test('a node that release 0.7 has recovered goes on, also at a new address', async () => {
  await using cluster = await start(['voter', 'voter'], ({ id, directory, args }) => ({
    id,
    directory,
    args,
  }));
  await cluster.kill(0, 1);
  await recover('--data', directoryOf(cluster, 0));
  const file = `${directoryOf(cluster, 0)}/quorlite.json`;
  const stored = JSON.parse(readFileSync(file, 'utf8')) as object;
  writeFileSync(file, JSON.stringify({ ...stored, predecessors: undefined }));
  cluster.node(1).start();
  for (const at of [0, 2]) {
    cluster.lines.length = 0;
    await cluster.restart(at);
    const hasMet = (): true | null => /another cluster/i.test(cluster.output(at)) || null;
    await until('the clusters to meet', hasMet, WAIT_MS);
    await insert(cluster, at, 'after');
    assert.doesNotMatch(cluster.output(at), /empty/);
    await cluster.kill(at);
  }
});

/** Starts a cluster with a row. One more node is off, and `spare` derives it from the first. */
async function start(
  roles: readonly string[],
  spare: (first: NodeSpec) => Partial<NodeSpec> = () => ({}),
): Promise<FaultCluster> {
  const cluster = await FaultCluster.start(async (directory) => {
    const ports = await findFreePorts(2 * roles.length + 2);
    const specs = localCluster({ directory, ports, args: [] });
    const founders = specs.filter((_, at) => roles[at] === 'voter').map(({ peer }) => peer);
    const join = [...SECRET, '--join', founders.join()];
    const found = [...join, '--bootstrap-expect', `${founders.length}`];
    const first = { ...must(specs[0], () => 'No node'), args: found };
    return specs.map((spec, at) => {
      const role = roles[at];
      if (role === undefined) return { ...spec, ...spare(first) };
      return { ...spec, args: role === 'voter' ? found : [...join, '--role', role] };
    });
  }, roles.length);
  await using undo = new AsyncDisposableStack();
  undo.use(cluster);
  await insert(cluster, 0, 'before');
  await cluster.ready(...roles.keys());
  undo.move();
  return cluster;
}

async function expectRows(cluster: FaultCluster, at: number, rows: string): Promise<void> {
  const { text } = await read(cluster.url(at), 'linearizable', ROWS);
  assert.ok(text.includes(`[["${rows}"]]`), text);
}

async function recover(...flags: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(['recover', ...flags, '--yes']);
  assert.equal(code, 0, stdout + stderr);
}

function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}
