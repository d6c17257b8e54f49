// Tier: long

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { localCluster, type NodeSpec } from '../../src/cli/processes.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster } from './cluster.ts';
import { isAcknowledged, read, write } from './sql.ts';

const SECRET = ['--cluster-secret', 'the secret of production'];
const ROWS = 'SELECT group_concat(x) AS rows FROM (SELECT x FROM t ORDER BY rowid)';
const WAIT_MS = 60_000;

/** The exit code after which systemd starts no node again. */
const NO_MEMBER = 78;

test('a recovered node serves while each set of old machines boots', async () => {
  await using cluster = await start(['voter', 'voter', 'witness', 'replica']);
  await cluster.kill(0, 1, 2, 3);
  for (const at of [1, 2, 3]) copy(directoryOf(cluster, at), `${cluster.directory}/image${at}`);
  await run('recover', '--data', directoryOf(cluster, 0), '--yes');
  await cluster.restart(0);
  for (const old of [[1], [2], [3], [1, 2], [1, 3], [2, 3], [1, 2, 3]]) {
    for (const at of old) copy(`${cluster.directory}/image${at}`, directoryOf(cluster, at));
    for (const at of old) cluster.node(at).start();
    for (const at of old) assert.doesNotMatch(await replaced(cluster, at, 0), /has taken writes/);
    await insert(cluster, 0, old.join(''));
  }
  await expectRows(cluster, 0, 'before,1,2,3,12,13,23,123');
  await run('status', '--url', cluster.url(0));
  assert.doesNotMatch(cluster.output(0), /empty|aside/);

  await cluster.kill(0);
  for (const at of [1, 2]) cluster.node(at).start();
  for (const at of [1, 2]) await replaced(cluster, at, null);
  const stale = await runProgram(['recover', '--data', directoryOf(cluster, 1), '--yes']);
  assert.match(stale.stderr, /Cannot recover this node: its cluster was replaced/);
  const doctor = await runProgram(['doctor', 'node', '--data', directoryOf(cluster, 1)]);
  assert.match(doctor.stdout, /Its cluster was replaced/);
});

test('an old majority says that it took writes, and they can be saved', async () => {
  await using cluster = await start(['voter', 'voter', 'voter'], () => ({ id: 'n2', args: [] }));
  await cluster.kill(0, 1, 2);
  await run('recover', '--data', directoryOf(cluster, 0), '--yes');
  await cluster.restart(1, 2);
  await insert(cluster, 1, 'stale');
  await cluster.kill(2);
  await cluster.restart(0);
  cluster.node(2).start();
  for (const at of [1, 2])
    assert.match(await replaced(cluster, at, 0), /has taken writes.*recover --separate/);
  await expectRows(cluster, 0, 'before');

  copy(directoryOf(cluster, 1), directoryOf(cluster, 3));
  await run('recover', '--separate', '--data', directoryOf(cluster, 3), '--yes');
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
  await run('recover', '--data', directoryOf(cluster, 0), '--yes');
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

test('an idle node goes on that restarts just after a trial took its archive', async () => {
  await using cluster = await FaultCluster.start(async (directory) => {
    mkdirSync(`${directory}/archive`);
    const url = `file://${directory}/archive`;
    const args = ['--archive', url, '--restore-from', url];
    const specs = localCluster({ directory, ports: await findFreePorts(4), args: [] });
    return specs.map((spec) => ({ ...spec, args }));
  }, 1);
  await archives(cluster, 0, 'first');
  // A node that runs would answer the trial, and keep its archive.
  cluster.signal(0, 'SIGSTOP');
  await cluster.restart(1);
  await archives(cluster, 1, 'trial');
  cluster.signal(0, 'SIGCONT');
  await cluster.node(0).stop(WAIT_MS);
  cluster.lines.length = 0;
  cluster.node(0).start();
  const hasNoticed = (): true | null =>
    /belongs to the cluster|was replaced/.test(cluster.output(0)) || null;
  await until('the original to read the archive', hasNoticed, WAIT_MS);
  await insert(cluster, 0, 'after');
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

/** Waits for an old node to exit, while the node `successor` runs. Returns its last words. */
async function replaced(
  cluster: FaultCluster,
  at: number,
  successor: number | null,
): Promise<string> {
  const node = cluster.node(at);
  const hasExited = (): true | null => {
    if (successor !== null) assert.ok(cluster.node(successor).running, cluster.output(successor));
    return !node.running || null;
  };
  await until(`${node.spec.id} to stop`, hasExited, WAIT_MS);
  const exit = cluster.exits.findLast(({ id }) => id === node.spec.id);
  const text = exit?.lastLines.join('\n') ?? '';
  assert.match(text, /its cluster was replaced/);
  assert.equal(exit?.code, NO_MEMBER);
  return text;
}

/** Waits until the cluster of a node has archived a new database. */
async function archives(cluster: FaultCluster, at: number, name: string): Promise<void> {
  await run('database', 'create', name, '--url', cluster.url(at));
  const isArchived = async (): Promise<true | null> => {
    const { stdout } = await runProgram(['archive', 'list', `file://${cluster.directory}/archive`]);
    return new RegExp(`^${name}.*\\n.*index`, 'm').test(stdout) || null;
  };
  await until(`the archive to have ${name}`, isArchived, WAIT_MS);
}

/** Repeats the write, because a stalled machine may cause an election. */
async function insert(cluster: FaultCluster, at: number, row: string): Promise<void> {
  const sql = ['CREATE TABLE IF NOT EXISTS t (x UNIQUE)', `REPLACE INTO t VALUES ('${row}')`];
  const isDone = async (): Promise<true | null> => {
    assert.ok(cluster.node(at).running, cluster.output(at));
    return isAcknowledged(await write(cluster.url(at), sql)) || null;
  };
  await until(`the row ${row}`, isDone, WAIT_MS);
}

async function expectRows(cluster: FaultCluster, at: number, rows: string): Promise<void> {
  const { text } = await read(cluster.url(at), 'linearizable', ROWS);
  assert.ok(text.includes(`[["${rows}"]]`), text);
}

async function run(...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(args);
  assert.equal(code, 0, stdout + stderr);
}

function directoryOf(cluster: FaultCluster, at: number): string {
  return cluster.node(at).spec.directory;
}

function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}
