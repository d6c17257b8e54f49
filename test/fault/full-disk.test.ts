// Tier: long

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import path from 'node:path';

import { until } from '../cluster/nodes.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Load } from './load.ts';
import { SmallDisk } from './small-disk.ts';
import { type Answered, isAcknowledged, numberIn, read, send, write } from './sql.ts';

const file = import.meta.filename;
const NEEDS = 'mount -t tmpfs -o size=1m tmpfs /tmp';
const MIB = 1024 * 1024;
/** Enough space for a node's database and its journal, which takes up to 64 MiB after a restart. */
const NODE_MIB = 128;
/** Enough space for four journal segments, but not for a fifth. */
const JOURNAL_MIB = 4 * 16 + 4;
/** The part of a change that a node keeps in memory. */
const PAGE_MEMORY_MIB = 64;
const ROW_BYTES = 256 * 1024;

/** A cluster whose data directories are partly or entirely on small disks. */
interface SmallCluster extends AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly disks: readonly SmallDisk[];
}

/** The options of `startOnSmallDisks`. */
interface SmallDisks {
  /** The subdirectory of the data directory to put on the small disk. */
  readonly folder: string;
  readonly sizeMib: number;
  readonly which: readonly number[];
  readonly options: readonly string[];
}

const ALL: SmallDisks = { folder: '', sizeMib: NODE_MIB, which: [0, 1, 2], options: [] };

/** Puts the journals on small disks that fill up before the log is compacted. */
const JOURNALS: SmallDisks = {
  ...ALL,
  folder: 'journal',
  sizeMib: JOURNAL_MIB,
  options: ['--compact-bytes', '1GiB'],
};

/** Starts three nodes with the table `t`, and moves the selected directories to small disks. */
async function startOnSmallDisks(small: SmallDisks): Promise<SmallCluster> {
  const { folder, sizeMib, which, options } = small;
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(
    await FaultCluster.start((directory) =>
      loopbackSpecs(directory, [...STABLE_LEADER, '--log-level', 'info', ...options]),
    ),
  );
  await makeTable(cluster);
  await cluster.kill(...which);
  const disks = which.map((at) =>
    undo.use(new SmallDisk(path.join(cluster.node(at).spec.directory, folder), sizeMib)),
  );
  await cluster.restart(...which);
  cluster.exits.length = 0;
  const kept = undo.move();
  return { cluster, disks, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

async function makeTable(cluster: FaultCluster): Promise<void> {
  const statement = 'CREATE TABLE t (id INTEGER PRIMARY KEY, bytes BLOB)';
  const answer = await write(cluster.url(0), [statement]);
  assert.ok(isAcknowledged(answer), answer.text);
}

/** Returns random text, which compresses poorly. */
function randomText(bytes: number): string {
  return randomBytes((bytes * 3) / 4).toString('base64');
}

/** Inserts a row that takes about 256 KiB in the log and in the database. */
async function writeRow(url: string, id: number): Promise<Answered> {
  return write(url, [`INSERT INTO t VALUES (${id}, '${randomText(ROW_BYTES)}')`]);
}

/** Waits until a write is rejected for lack of disk space, and checks the error response. */
async function refused(cluster: FaultCluster): Promise<void> {
  const answer = await until('writes to be refused', async () => {
    const tried = await write(cluster.url(0), ['UPDATE t SET id = id WHERE 0']);
    // A leader with a full disk may hand over to a node that has not yet noticed its own full disk.
    // Retry a write that fails because of such a leader change.
    const isLeaderChanging = ['no-leader', 'unknown-outcome', 'superseded'].includes(tried.code);
    return isAcknowledged(tried) || isLeaderChanging ? null : tried;
  });
  assert.equal(answer.code, 'disk-full', answer.text);
  assert.match(answer.text, /database or disk is full: .*disk of the leader is full\. Free some/);
}

/** Transfers leadership to node `wanted`. Retries if the transfer is refused or times out. */
async function makeLeader(cluster: FaultCluster, wanted: number): Promise<void> {
  const body = JSON.stringify({ id: cluster.node(wanted).spec.id });
  await until(`node ${wanted} to become the leader`, async () => {
    const { at } = await cluster.leader();
    if (at === wanted) return true;
    await send(`${cluster.url(at)}/leader?wait`, body, 5000);
    return null;
  });
}

async function countRows(url: string): Promise<number | null> {
  return numberIn(await read(url, 'linearizable', 'SELECT count(*) FROM t'));
}

isolatedTest({
  file,
  name: 'L6: on nearly full disks, reads continue and writes are rejected until space is freed',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster, disks } = started;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    for (const disk of disks) disk.fill(8 * MIB);
    await refused(cluster);
    await until('the leader to report its full disk', async () => {
      const { at } = await cluster.leader();
      const isLogged = cluster.output(at).includes('The disk is full: writes are refused until');
      return isLogged && (await cluster.state(at))?.diskLow === true ? true : null;
    });
    for (const url of cluster.urls) assert.equal(await countRows(url), 0);
    for (const disk of disks) disk.free();
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: a leader whose disk is nearly full transfers leadership, and writes continue',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks({ ...ALL, which: [0] });
    const { cluster, disks } = started;
    await makeLeader(cluster, 0);
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    for (const disk of disks) disk.fill(8 * MIB);
    await until('another leader', async () => ((await cluster.leader()).at === 0 ? null : true));
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: a change larger than the disks is refused, and other writes succeed',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster } = started;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    // The first change fits nowhere. The second fits a temporary file, but not the journal too.
    for (const sizeMib of [NODE_MIB + PAGE_MEMORY_MIB, NODE_MIB]) {
      const large = `INSERT INTO t WITH RECURSIVE n(x) AS
      (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < ${sizeMib})
      SELECT x, randomblob(${MIB}) FROM n`;
      const answer = await write(cluster.url(0), [large], 60_000);
      assert.match(answer.text, /no space left on device/);
    }
    assert.equal(await countRows(cluster.url(0)), 0);
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: writes are refused while the journals cannot grow, even after a restart',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(JOURNALS);
    const { cluster, disks } = started;
    let rows = 0;
    for (let full = false; !full;) {
      const answer = await writeRow(cluster.url(rows % 3), rows);
      full = answer.code === 'disk-full';
      if (!full) assert.ok(isAcknowledged(answer), answer.text);
      if (!full) rows++;
    }
    await refused(cluster);
    for (const url of cluster.urls) assert.equal(await countRows(url), rows);
    await cluster.kill(0, 1, 2);
    await cluster.restart(0, 1, 2);
    await refused(cluster);
    assert.equal(await countRows(cluster.url(0)), rows);
    for (const disk of disks) disk.resize(256);
    await until('writes to resume', async () =>
      isAcknowledged(await writeRow(cluster.url(0), rows)) ? true : null,
    );
    for (const url of cluster.urls) assert.equal(await countRows(url), rows + 1);
    const signals = cluster.exits.map(({ signal }) => signal);
    assert.deepEqual(signals, ['SIGKILL', 'SIGKILL', 'SIGKILL'], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'nodes restart again and again on disks without a free byte',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster, disks } = started;
    assert.ok(isAcknowledged(await writeRow(cluster.url(0), 0)));
    for (const signal of ['SIGTERM', 'SIGKILL', 'SIGKILL', 'SIGTERM', 'SIGKILL'] as const) {
      for (const at of cluster.nodes.keys()) cluster.signal(at, signal);
      await until('the exits', () => cluster.nodes.every(({ running }) => !running) || null);
      for (const disk of disks) disk.fill(0);
      await cluster.restart(0, 1, 2);
      for (const url of cluster.urls) assert.equal(await countRows(url), 1);
    }
    for (const disk of disks) disk.free();
    await until('writes to resume', async () =>
      isAcknowledged(await writeRow(cluster.url(0), 1)) ? true : null,
    );
  },
});

isolatedTest({
  file,
  name: 'L6: a follower that cannot write its journal stops, says what to do, and catches up',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks({ ...JOURNALS, which: [0] });
    const { cluster, disks } = started;
    // Node 0 has the small disk, and must be a follower.
    await makeLeader(cluster, 1);
    let rows = 0;
    while (cluster.exits.length === 0) {
      const answer = await writeRow(cluster.url(1), rows);
      assert.ok(isAcknowledged(answer), answer.text);
      rows++;
    }
    const [exit] = cluster.exits;
    assert.equal(exit?.id, 'n1');
    assert.equal(exit?.code, 70);
    assert.match(exit?.lastLines.join('\n') ?? '', /Cannot continue: .*no space.*Free some.*start/);
    for (const disk of disks) disk.resize(256);
    await cluster.restart(0);
    for (const url of cluster.urls) assert.equal(await countRows(url), rows);
  },
});
