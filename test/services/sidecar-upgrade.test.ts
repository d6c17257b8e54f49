// Tier: service

import assert from 'node:assert/strict';
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { checkout, MissingCommitError } from '../../scripts/release/checkout.ts';
import { MAIN } from '../cluster/program.ts';
import { FaultCluster, stableSpecs } from '../fault/cluster.ts';
import { PREVIOUS } from '../releases/releases.ts';
import { rowsOf } from '../sidecar/content.ts';
import {
  activeOf,
  fileOf,
  IDLE_COMMAND,
  Machines,
  shows,
  statusWhen,
  TIMEOUT_MS,
} from '../sidecar/machines.ts';

/** Runs the Node program that the link in $0 points to, in place of the one in the arguments. */
const THROUGH_LINK = ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"'];

const SCHEMA = `BEGIN IMMEDIATE;
  CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, n, a, b); INSERT INTO t (n) VALUES (0), (0);
  CREATE TABLE j (t_id, tag_id); COMMIT`;

test(`sidecars of ${PREVIOUS.version} are upgraded one at a time, while all write`, async (t) => {
  const old = await checkout(PREVIOUS.commit).catch((error: unknown) => {
    if (!(error instanceof MissingCommitError)) throw error;
    t.skip(error.message);
  });
  if (old === undefined) return;
  const cluster = await FaultCluster.start(async (directory) =>
    (await stableSpecs(directory)).map((spec) => {
      symlinkSync(join(old, 'dist/cli/main.js'), `${spec.directory}.js`);
      const args = [...spec.args, '--db', fileOf(spec), '--shards', '2'];
      return {
        ...spec,
        args,
        command: 'sidecar',
        prefix: [...THROUGH_LINK, `${spec.directory}.js`],
      };
    }),
  );
  await using machines = new Machines(cluster);
  const { apps } = machines;
  const everywhere = async (sql: string, expected: string): Promise<void> => {
    for (const app of apps) await shows(app, sql, expected);
  };
  let count = 0;
  // Each node in turn changes the same row, and deletes and inserts another.
  const writeInTurn = async (): Promise<void> => {
    for (const app of apps) {
      app.exec(`UPDATE t SET n = n + 1 WHERE id = 1; DELETE FROM t WHERE id = 2`);
      await everywhere('SELECT n FROM t WHERE id <= 2', String(++count));
      apps[count % 3]?.exec('INSERT INTO t (id, n) VALUES (2, -1)');
      await everywhere('SELECT n FROM t WHERE id <= 2', `${count},-1`);
    }
  };
  apps[0].exec(SCHEMA);
  await everywhere('SELECT count(*) FROM t LEFT JOIN j', '2');
  for (const [at, app] of apps.entries()) {
    const node = cluster.node(at);
    await node.stop(TIMEOUT_MS);
    app.exec(`INSERT INTO t (id, n) VALUES (${10 + at}, 0); INSERT INTO j VALUES (1, ${at})`);
    rmSync(`${node.spec.directory}.js`);
    symlinkSync(MAIN, `${node.spec.directory}.js`);
    await cluster.restart(at);
    await everywhere('SELECT max(id) FROM t WHERE id < 100', String(10 + at));
    await writeInTurn();
    // Nodes of both versions generate keys at the same time, and must not choose the same.
    for (const one of apps) one.exec("INSERT INTO t (n) VALUES ('generated')");
    await everywhere("SELECT count(*) FROM t WHERE n = 'generated'", String(3 * (at + 1)));
  }
  await machines.converged();
  assert.deepEqual(rowsOf(apps[0], 'SELECT tag_id FROM j ORDER BY 1').flat(), [0, 1, 2]);
  for (const url of cluster.urls) {
    const { keys, drops, stopped, conflicts, unprotected } = await statusWhen(url, () => true);
    assert.deepEqual([keys, drops, conflicts], ['blocks', 'replicate', 0]);
    assert.deepEqual([stopped, unprotected], [{}, {}]);
  }
  await cluster.node(1).stop(TIMEOUT_MS);
  apps[0].exec("UPDATE t SET a = 'a'");
  apps[1].exec("UPDATE t SET b = 'b'");
  await cluster.restart(1);
  await everywhere('SELECT DISTINCT a, b FROM t', 'a,b');
  await giveCommands(machines, everywhere);
});

/** Each node in turn gets a command, and loses none of the writes from before. */
async function giveCommands(
  { cluster, apps }: Machines,
  everywhere: (sql: string, expected: string) => Promise<void>,
): Promise<void> {
  for (const [at, app] of apps.entries()) {
    const node = cluster.node(at);
    await node.stop(TIMEOUT_MS);
    app.exec(`INSERT INTO j VALUES (2, ${at})`);
    (node.spec.args as string[]).splice(-2, 2, ...IDLE_COMMAND);
    await cluster.restart(at);
  }
  apps[await activeOf(cluster)]?.exec("UPDATE t SET a = 'active'");
  await everywhere('SELECT DISTINCT a, (SELECT count(*) FROM j) FROM t', 'active,6');
  for (const url of cluster.urls)
    assert.equal((await statusWhen(url, ({ state }) => state === 'replicating')).conflicts, 0);
}
