// Tier: long

// Starts today's nodes on the data directories that make.ts made with release 0.1.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, test } from 'node:test';

import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { silentLogger } from '../../../src/base/pure/logger.ts';
import { openSurvivor } from '../../../src/cluster/databases/survivor.ts';
import { beginUpgrade } from '../../../src/node/upgrade/index.ts';
import { TestCluster, until } from '../../cluster/nodes.ts';
import { Program, runProgram } from '../../cluster/program.ts';
import { execute, requireEqual, rows } from '../../cluster/sql.ts';
import { unpack } from '../pack.ts';
import { keptPath, releaseOf } from '../releases.ts';
import { contentOf } from './workload.ts';

// The replayed time functions must not depend on the time zone of this process.
process.env['TZ'] = 'Asia/Kolkata';

/** Unpacks the data directories. Node `at` of the cluster is `n${at + 1}`. */
async function unpacked(name: string): Promise<TestCluster> {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-upgrade-'));
  unpack(keptPath(releaseOf('0.1'), `data/${name}.br`), root);
  const ports = await findFreePorts(4);
  return new TestCluster(root, ports, { join: ports.map((port) => `127.0.0.1:${port}`) });
}

/** Starts nodes one after another, so a node must not wait for a later one. */
async function start(cluster: TestCluster, ...nodes: number[]): Promise<void> {
  for (const at of nodes) await cluster.open(at);
  for (const at of nodes) await cluster.node(at).entered;
  await cluster.leader();
}

/** Asserts that each of the nodes has what release 0.1 had. */
async function requireContent(cluster: TestCluster, ...nodes: number[]): Promise<void> {
  const expected = JSON.parse(fs.readFileSync(join(cluster.root, 'expected.json'), 'utf8'));
  for (const at of nodes) {
    const { database } = cluster.node(at);
    assert.deepEqual(await contentOf((sql) => rows(database, sql, 'none')), expected);
    const work = join(cluster.directory(at), 'upgrade-0.1');
    await until('the end of the upgrade', () => (fs.existsSync(work) ? null : true));
  }
}

/** Writes a row, starts node `late`, and asserts that all nodes are equal. */
async function requireLateNode(cluster: TestCluster, writer: number, late: number): Promise<void> {
  const { database } = cluster.node(writer);
  await execute(database, ["INSERT INTO notes (value) VALUES ('after the upgrade')"]);
  await start(cluster, late);
  const sql = 'SELECT value FROM notes ORDER BY rowid DESC LIMIT 1';
  assert.deepEqual(await rows(cluster.node(late).database, sql), [['after the upgrade']]);
  await requireEqual(database);
}

/** Gives a node wrong content, and the note that release 0.1 wrote when it noticed that. */
function diverge(cluster: TestCluster, at: number): void {
  const directory = join(cluster.directory(at), 'databases/main');
  using file = new DatabaseSync(join(directory, 'main.db'));
  file.exec('DELETE FROM notes');
  fs.writeFileSync(join(directory, 'diverged.json'), '{"formatVersion":1,"index":3}\n');
}

/** Overwrites 16 bytes in a file of node `at`. */
function damage(cluster: TestCluster, at: number, name: string, offset: (bytes: Buffer) => number) {
  const file = join(cluster.directory(at), name);
  const bytes = fs.readFileSync(file);
  fs.writeFileSync(file, bytes.fill(0x55, offset(bytes), offset(bytes) + 16));
}

describe('a cluster of release 0.1', { concurrency: 3 }, () => {
  test('has all writes after kill -9, also those that were only in the journal', async () => {
    await using cluster = await unpacked('killed');
    const old = fs.readFileSync(join(cluster.directory(0), 'databases/main/main.db-wal'));
    await start(cluster, 0, 1, 2);
    await requireContent(cluster, 0, 1, 2);
    await requireEqual(cluster.node(0).database);
    const kept = join(cluster.directory(0), 'release-0.1/databases/main/main.db-wal');
    assert.deepEqual(fs.readFileSync(kept), old);

    for (const at of [0, 1, 2]) await cluster.stop(at);
    for (const at of [0, 1, 2]) {
      fs.rmSync(join(cluster.directory(at), 'release-0.1'), { recursive: true });
    }
    await start(cluster, 0, 1, 2);
    await requireContent(cluster, 0, 1, 2);
  });

  test('discards a longer log from an older term', async () => {
    await using cluster = await unpacked('conflict');
    await start(cluster, 0, 2);
    await requireContent(cluster, 0, 2);
    await requireLateNode(cluster, 0, 1);
  });

  test('upgrades with a node that is far behind and knows other members', async () => {
    await using cluster = await unpacked('members');
    await start(cluster, 2, 3);
    await requireContent(cluster, 2, 3);
    await requireLateNode(cluster, 2, 1);
    const members = await cluster.node(2).database.nodes(0);
    assert.deepEqual(members.map(({ id }) => id).sort(), ['n2', 'n3', 'n4']);
  });

  test('prefers a snapshot that was not installed yet to a diverged database', async () => {
    await using cluster = await unpacked('snapshot');
    diverge(cluster, 0);
    await start(cluster, 0, 2);
    await requireContent(cluster, 0, 2);
  });

  test('repairs a node with a damaged journal, and one with a damaged database', async () => {
    await using cluster = await unpacked('stopped');
    damage(cluster, 0, 'journal/0000000000000001.seg', (bytes) => bytes.indexOf('OR FAIL'));
    damage(cluster, 1, 'databases/main/main.db', () => 2 * 4096);
    await start(cluster, 0, 1, 2);
    await requireContent(cluster, 0, 1, 2);
    await requireEqual(cluster.node(0).database);
  });

  test('admits a member that had received no log', async () => {
    await using cluster = await unpacked('stopped');
    for (const name of ['meta', 'journal', 'databases']) {
      fs.rmSync(join(cluster.directory(0), name), { recursive: true });
    }
    await start(cluster, 0, 1);
    await requireContent(cluster, 0, 1);
  });

  test('answers nothing without a majority, and goes on after a restart', async () => {
    await using cluster = await unpacked('stopped');
    const { database } = await cluster.open(0);
    await assert.rejects(rows(database, 'SELECT * FROM notes', 'none'), { code: 'not-ready' });
    await cluster.stop(0);
    await start(cluster, 0, 1);
    await requireContent(cluster, 0, 1);
  });

  test('of one node finishes the entry in which it was killed', async () => {
    await using cluster = await unpacked('single');
    await cluster.open(0);
    await requireContent(cluster, 0);
  });

  test('keeps new writes if the source is killed before it removes its plan', async () => {
    await using cluster = await unpacked('single');
    const [work, saved] = [join(cluster.directory(0), 'upgrade-0.1'), join(cluster.root, 'saved')];
    await beginUpgrade({ directory: cluster.directory(0), logger: silentLogger });
    fs.cpSync(work, saved, { recursive: true });
    await execute((await cluster.open(0)).database, ['CREATE TABLE newer AS SELECT 7']);
    await cluster.stop(0);
    fs.cpSync(saved, work, { recursive: true });
    assert.deepEqual(await rows((await cluster.open(0)).database, 'SELECT * FROM newer'), [[7]]);
  });

  test('starts with quorlite dev', async () => {
    await using cluster = await unpacked('stopped');
    const [port = 0] = await findFreePorts(6);
    await using dev = new Program(['dev', '--data', cluster.root, '--http-base', String(port)]);
    await dev.prints(/The cluster is ready/);
    const command = ['--mode', 'list', '--command', 'SELECT count(*) FROM parents'];
    const shell = await runProgram(['shell', `127.0.0.1:${port}`, ...command]);
    assert.equal(shell.stdout, '6\n', shell.stderr);
    dev.signal('SIGTERM');
    await dev.ended();
  });
});

test('a node of release 0.1 may still listen on a public address without users', async () => {
  await using cluster = await unpacked('single');
  // No machine has this address, so an accepted command line fails only when it tries to listen.
  const serve = (data: string) => runProgram(['serve', '--data', data, '--http', '192.0.2.1:80']);
  assert.match((await serve(cluster.directory(1))).stderr, /without authentication/);
  const { stderr } = await serve(cluster.directory(0));
  assert.match(stderr, /can read and change all data, as in release 0\.1/);
  assert.doesNotMatch(stderr, /without authentication/);
});

test('the upgrade refuses a table that it cannot use, and changes nothing', async () => {
  await using cluster = await unpacked('stopped');
  {
    using file = new DatabaseSync(join(cluster.directory(0), 'databases/main/main.db'));
    file.exec('CREATE VIRTUAL TABLE older USING fts4 (body)');
  }
  const list = (): unknown =>
    fs.readdirSync(cluster.directory(0), { recursive: true }).map(String).sort();
  const before = list();
  await assert.rejects(cluster.open(0), { code: 'wrong-version', message: /use: older\. Start/ });
  assert.deepEqual(list(), before);
});

test('the upgrade refuses the damaged database of an only node', async () => {
  await using cluster = await unpacked('single');
  fs.rmSync(join(cluster.directory(0), 'databases/main/main.db-wal'));
  damage(cluster, 0, 'databases/main/main.db', () => 0);
  await assert.rejects(cluster.open(0), { code: 'corrupt', message: /no other node has a copy/ });
});

test('quorlite recover cannot turn an unfinished upgrade into an empty database', async () => {
  await using cluster = await unpacked('stopped');
  const recover = () => openSurvivor(cluster.directory(0), silentLogger);
  await assert.rejects(recover(), { code: 'wrong-version', message: /Start the node with/ });
  await cluster.open(0);
  await cluster.stop(0);
  const survivor = await recover();
  await survivor.makeCluster();
  await survivor.close();
  await assert.rejects(cluster.open(0), { message: /before the upgrade was complete/ });
});
