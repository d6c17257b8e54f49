// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';

import { must } from '../../src/base/pure/assert.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { cloneDirectory } from './clone.ts';
import { FaultCluster, STABLE_LEADER, stableSpecs } from './cluster.ts';
import { ask, isAcknowledged, write } from './sql.ts';

const IS_CLONE = /this data directory is a clone.*quorlite recover --separate/;

type Change = (spec: NodeSpec, at: number) => Partial<NodeSpec>;

/** Returns three nodes on new ports, which are not started. */
function machines(change: Change = () => ({})): Promise<FaultCluster> {
  return FaultCluster.prepare(async (directory) => {
    const specs = await stableSpecs(directory);
    return specs.map((spec, at) => ({ ...spec, ...change(spec, at) }));
  });
}

async function logs(cluster: FaultCluster, at: number, pattern: RegExp): Promise<void> {
  await until(`${pattern}`, () => pattern.exec(cluster.output(at))).catch(() =>
    assert.fail(
      `No ${pattern} in:\n${cluster.lines.map(({ id, text }) => `${id} ${text}`).join('\n')}`,
    ),
  );
}

/** Repeats a command until its output matches. */
async function prints(args: readonly string[], pattern: RegExp): Promise<void> {
  await poll(`${pattern}`, async () => pattern.exec((await runAndListen(args)).stdout));
}

function rowsAt(url: string): Promise<unknown> {
  return ask(url, 'query?level=linearizable', 'SELECT group_concat(n) FROM t');
}

describe('beside one production cluster', () => {
  let production: FaultCluster;
  before(async () => {
    production = await FaultCluster.start();
  });
  after(() => production[Symbol.asyncDispose]());

  test('clones of all nodes exit, and production keeps exactly its own writes', async () => {
    await using staging = await machines();
    await ask(production.url(0), 'execute?', 'CREATE TABLE t AS SELECT 0 n');
    for (const [at, { spec }] of staging.nodes.entries())
      await cloneDirectory(production, at, spec.directory);
    await production.ready();
    for (const node of staging.nodes) node.start();
    const rows = [0];
    const writeBoth = async (): Promise<true | null> => {
      const at = rows.length % 3;
      await ask(production.url(at), 'execute?', `INSERT INTO t VALUES (${rows.length})`);
      rows.push(rows.length);
      assert(!isAcknowledged(await write(staging.url(at), ['INSERT INTO t VALUES (-1)'])));
      return staging.exits.length === 3 || null;
    };
    await poll('the clones to exit', writeBoth);
    for (const at of staging.nodes.keys()) await logs(staging, at, IS_CLONE);
    assert.deepEqual(
      staging.exits.map(({ code }) => code),
      [78, 78, 78],
    );
    for (const url of production.urls) assert.equal(await rowsAt(url), rows.join());
    assert.deepEqual(production.exits, []);
  });

  test('a clone that advertises the address of its original exits', async () => {
    const { peer } = production.node(0).spec;
    await using staging = await machines(() => ({ args: ['--peer-advertise', peer] }));
    await cloneDirectory(production, 0, staging.node(0).spec.directory);
    staging.node(0).start();
    await logs(staging, 0, IS_CLONE);
    await production.ready();
    assert.deepEqual(production.exits, []);
  });
});

test('a separated clone leaves the archive, the backups and the sinks alone', async () => {
  let received = '';
  await using receiver = createServer((request, response) => {
    void readText(request).then(
      (body) => {
        received += body;
        response.end();
      },
      () => response.destroy(),
    );
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await using site = await machines(({ directory }) => {
    const archive = ['--archive', `file://${join(directory, '../archive')}`];
    const backup = ['--auto-backup', join(directory, '../backup.json')];
    return { id: 'n1', args: [...archive, ...backup, '--cdc-config', endpoint] };
  });
  const archive = join(site.directory, 'archive');
  const dir = join(site.directory, 'backups');
  for (const folder of [archive, dir]) await mkdir(folder);
  const plan = { version: 1, type: 'file', interval: '200ms', sub: { dir, name: 'db' } };
  await writeFile(join(site.directory, 'backup.json'), JSON.stringify(plan));
  await site.restart(0);
  await logs(site, 0, /Sending changes to a sink/);
  await ask(site.url(0), 'execute?', 'CREATE TABLE t (n)');
  await ask(site.url(0), 'execute?', "INSERT INTO t VALUES ('production')");
  await logs(site, 0, /Stored a backup/);
  await until('a delivery', () => /production/.exec(received));
  const listing = async (): Promise<string[]> =>
    (await readdir(archive, { recursive: true })).sort();
  await poll('an upload', async () => /log\/\d+(?:,|$)/.exec((await listing()).join()));
  const { directory: clone } = site.node(1).spec;
  await cloneDirectory(site, 0, clone);
  await site.kill(0);
  const stored = [await listing(), await readFile(join(dir, 'db'))];

  const { code, stderr } = await runProgram(['recover', '--separate', '--data', clone, '--yes']);
  assert.equal(code, 0, stderr);
  await site.restart(1);
  await logs(site, 1, /URL of its own.*Cannot write the archive/);
  await logs(site, 1, /destination of its own/);
  await poll('the refusal of the sink', async () => {
    await ask(site.url(1), 'execute?', "REPLACE INTO t (rowid, n) VALUES (2, 'staging')");
    return /endpoint of its own/.exec(site.output(1));
  });
  assert.equal(await rowsAt(site.url(1)), 'production,staging');
  assert.deepEqual([await listing(), await readFile(join(dir, 'db'))], stored);
  assert.doesNotMatch(received, /staging/);
});

test('nodes that ran alone with the same id do not go on as three clusters', async () => {
  await using alone = await machines(() => ({ id: 'same', args: [] }));
  await alone.restart(0, 1, 2);
  await alone.kill(0, 1, 2);
  await using joined = await machines((_, at) => {
    return { id: 'same', directory: alone.node(at).spec.directory };
  });
  for (const node of joined.nodes) node.start();
  await until('two nodes to exit', () => joined.exits[1] ?? null);
  await logs(joined, 0, /belongs to cluster.*keep both data directories/);
});

/** Returns nodes of which the first has no `--join`. */
function seeded(args: readonly string[]): Promise<FaultCluster> {
  const peers: string[] = [];
  return machines(({ peer }, at) => {
    peers.push(peer);
    const seed = at === 0 ? [] : ['--join', must(peers[0], () => 'No first node')];
    return { args: [...STABLE_LEADER, ...seed, ...args] };
  });
}

/** Starts the cluster, removes its first node, and deletes the data of that. */
async function loseFirst(cluster: FaultCluster): Promise<void> {
  await cluster.restart(0, 1, 2);
  await poll('three voters', async () => {
    const nodes = await (await fetch(`${cluster.url(1)}/nodes`)).text();
    return nodes.match(/"voter": ?true/g)?.[2] ?? null;
  });
  const removal = await runAndListen(['cluster', 'remove', 'n1', '--yes', '--url', cluster.url(1)]);
  assert.equal(removal.code, 0, removal.stderr);
  await until('the removed node to exit', () => cluster.exits[0] ?? null);
  await rm(cluster.node(0).spec.directory, { recursive: true });
}

test('a first node that starts anew without --join exits', async () => {
  await using cluster = await seeded(['--cluster-secret', 'the secret of these three nodes']);
  await loseFirst(cluster);
  cluster.node(0).start();
  await logs(cluster, 0, /created a second cluster.*start it with --join/);
  assert.equal((await until('its exit', () => cluster.exits[1] ?? null)).code, 78);
  await prints(['doctor', 'node', '--data', cluster.node(0).spec.directory], /a second cluster/);
  await cluster.ready(1, 2);
});

test('without a secret, it is reported by both clusters', async () => {
  await using cluster = await seeded([]);
  await loseFirst(cluster);
  await cluster.restart(0);
  await logs(cluster, 0, /start it with --join.*cluster of its own/);
  await logs(cluster, 1, /Delete no data directory.*Another cluster runs/);
  await prints(['status', '--url', cluster.url(0)], /error +n1: The node is a cluster of its own/);
  await prints(['doctor', 'cluster', '--url', cluster.url(1)], /Another cluster runs at 127/);
  await cluster.kill(0);
  await rm(cluster.node(0).spec.directory, { recursive: true });
  const { spec } = cluster.node(0);
  await using again = await machines(() => ({
    ...spec,
    args: ['--join', cluster.node(1).spec.peer],
  }));
  await again.restart(0);
});

test('the log names the node with the writes that a restored snapshot has lost', async () => {
  await using cluster = await FaultCluster.start();
  await ask(cluster.url(0), 'execute?', 'CREATE TABLE t AS SELECT 0 n');
  await cluster.ready();
  const { at: leader } = await cluster.leader();
  const [restored = 0, stopped = 0] = cluster.others(leader);
  const { directory } = cluster.node(restored).spec;
  await cloneDirectory(cluster, restored, `${directory}.snapshot`);
  await cluster.kill(stopped);
  for (let row = 1; row <= 5; row++)
    await ask(cluster.url(leader), 'execute?', `INSERT INTO t VALUES (${row})`);
  await cluster.kill(restored, leader);
  await rm(directory, { recursive: true });
  await rename(`${directory}.snapshot`, directory);
  await cluster.restart(restored, stopped);
  cluster.node(leader).start();
  const advice = new RegExp(`went back in time.*Node n${leader + 1} has.*save its data directory`);
  await until('advice', () => cluster.lines.find(({ text }) => advice.test(text)) ?? null);
  const finding = new RegExp(`error .*Node n${leader + 1} has acknowledged writes`);
  await prints(['status', '--url', cluster.url(stopped)], finding);
});
