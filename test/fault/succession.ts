/** The steps that the tests of a replaced cluster share. */

import assert from 'node:assert/strict';

import { runAndListen } from '../../src/cli/run.suite.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import type { FaultCluster } from './cluster.ts';
import { isAcknowledged, write } from './sql.ts';

/** The arguments that give nodes the secret of the old cluster. */
export const SECRET: readonly string[] = ['--cluster-secret', 'the secret of production'];

/** The limit of each wait. */
export const WAIT_MS = 60_000;

/** The exit code after which systemd starts no node again. */
const NO_MEMBER = 78;

/** Waits for an old node to exit, while the node `successor` runs. Returns its last words. */
export async function replaced(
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

/** Writes a row. It repeats the write, because a stalled machine may cause an election. */
export async function insert(cluster: FaultCluster, at: number, row: string): Promise<void> {
  const sql = ['CREATE TABLE IF NOT EXISTS t (x UNIQUE)', `REPLACE INTO t VALUES ('${row}')`];
  const isDone = async (): Promise<true | null> => {
    assert.ok(cluster.node(at).running, cluster.output(at));
    return isAcknowledged(await write(cluster.url(at), sql)) || null;
  };
  await poll(`the row ${row}`, isDone, WAIT_MS);
}

/** Runs a command in this process, and asserts that it succeeds. */
export async function run(...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runAndListen(args);
  assert.equal(code, 0, stdout + stderr);
}

/** Returns the data directory of a node. */
export function directoryOf(cluster: FaultCluster, at: number): string {
  return cluster.node(at).spec.directory;
}
