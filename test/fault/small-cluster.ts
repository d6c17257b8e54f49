/** A cluster on small disks, and the steps that the tests of full disks share. */

import assert from 'node:assert/strict';
import path from 'node:path';

import { poll } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { SmallDisk } from './small-disk.ts';
import { type Answered, isAcknowledged, numberIn, read, send, write } from './sql.ts';

/** The `needs` of an isolated test that mounts small disks. */
export const NEEDS = 'mount -t tmpfs -o size=1m tmpfs /tmp';
/** Enough space for a node's database and its journal, which takes up to 64 MiB after a restart. */
export const NODE_MIB = 128;
const ROW_BYTES = 256 * 1024;

/** A cluster whose data directories are partly or entirely on small disks. */
export interface SmallCluster extends AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly disks: readonly SmallDisk[];
}

/** The options of `startOnSmallDisks`. */
export interface SmallDisks {
  /** The subdirectory of the data directory to put on the small disk. */
  readonly folder: string;
  readonly sizeMib: number;
  readonly which: readonly number[];
  readonly options: readonly string[];
}

/** Puts all data directories on small disks. */
export const ALL: SmallDisks = { folder: '', sizeMib: NODE_MIB, which: [0, 1, 2], options: [] };

/** Starts three nodes with the table `t`, and with the selected directories on small disks. */
export async function startOnSmallDisks(small: SmallDisks): Promise<SmallCluster> {
  const { folder, sizeMib, which, options } = small;
  await using undo = new AsyncDisposableStack();
  const cluster = undo.use(
    await FaultCluster.prepare((directory) =>
      loopbackSpecs(directory, [...STABLE_LEADER, '--log-level', 'info', ...options]),
    ),
  );
  if (folder !== '') {
    // A new node refuses a data directory that already has a journal.
    await cluster.restart(0, 1, 2);
    await cluster.kill(...which);
    cluster.exits.length = 0;
  }
  const disks = which.map((at) =>
    undo.use(new SmallDisk(path.join(cluster.node(at).spec.directory, folder), sizeMib)),
  );
  await cluster.restart(0, 1, 2);
  await makeTable(cluster);
  const kept = undo.move();
  return { cluster, disks, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

async function makeTable(cluster: FaultCluster): Promise<void> {
  const statement = 'CREATE TABLE t (id INTEGER PRIMARY KEY, bytes BLOB)';
  const answer = await write(cluster.url(0), [statement]);
  assert.ok(isAcknowledged(answer), answer.text);
}

/** Inserts a row that takes about 256 KiB in the log and in the database. */
export async function writeRow(url: string, id: number): Promise<Answered> {
  return write(url, [`INSERT INTO t VALUES (${id}, randomblob(${ROW_BYTES}))`]);
}

/** Waits until a write is rejected for lack of disk space, and checks the error response. */
export async function refused(cluster: FaultCluster): Promise<void> {
  const answer = await poll('writes to be refused', async () => {
    const tried = await write(cluster.url(0), ['UPDATE t SET id = id WHERE 0']);
    // A leader with a full disk may hand over to a node that has not yet noticed its own full disk.
    // Retry a write that fails because of such a leader change.
    const isLeaderChanging = ['no-leader', 'unknown-outcome', 'superseded'].includes(tried.code);
    return isAcknowledged(tried) || isLeaderChanging ? null : tried;
  });
  assert.equal(answer.code, 'disk-full', answer.text);
  // The followers may notice their full disks before the leader does.
  assert.match(answer.text, /database or disk is full: .*(leader|whose disk) is full\. Free some/);
}

/** Transfers leadership to node `wanted`. Retries if the transfer is refused or times out. */
export async function makeLeader(cluster: FaultCluster, wanted: number): Promise<void> {
  const body = JSON.stringify({ id: cluster.node(wanted).spec.id });
  await poll(`node ${wanted} to become the leader`, async () => {
    const { at } = await cluster.leader();
    if (at === wanted) return true;
    await send(`${cluster.url(at)}/leader?wait`, body, 5000);
    return null;
  });
}

/** Returns the number of rows in `t`, or null if the read fails. */
export async function countRows(url: string): Promise<number | null> {
  return numberIn(await read(url, 'linearizable', 'SELECT count(*) FROM t'));
}
