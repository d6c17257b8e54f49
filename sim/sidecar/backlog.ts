/** A story in which two nodes write a backlog to three shards, and the third applies it. */

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';

import { must } from '../../src/base/pure/assert.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { drawQuiet } from '../cluster/draw-plan.ts';
import { type Story, variant } from '../cluster/story.ts';
import type { World } from '../cluster/world.ts';
import { temporaryDirectory } from '../common/temporary-directory.ts';
import { Host } from './host.ts';
import { STEPS } from './site.ts';

const TURN_ROWS = 10;
const SIDES = [1, 2, 3, 4, 5, 6];
const TRANSACTIONS = 12;

/** If the sidecars are still busy after this many rounds, they are considered livelocked. */
const ROUNDS_MAX = 200;

/** Each node's transactions have the numbers from 1, and a row for each side. */
const NO_PREFIX = `SELECT site FROM t GROUP BY site HAVING count(*) != ${SIDES.length} * max(n)`;

/** The seed varies the timing, who writes each transaction, and when the third node is killed. */
export const BACKLOG_STORY: Story = variant({ plan: drawQuiet, script }, 'sidecar/backlog', {
  isScripted: true,
});

async function script({ world, machines }: Cluster): Promise<void> {
  using folder = mkdtempDisposableSync(join(temporaryDirectory(), 'sites-'));
  using stack = new DisposableStack();
  const hosts = machines.map((machine) => {
    const path = join(folder.path, `${machine.id}.db`);
    const faults = { losesHistory: false, delaysRequests: false };
    const host = new Host({ world, machine, path, count: 3, ...faults });
    host.site.options = { transactionRows: TURN_ROWS };
    host.site.app.exec('CREATE TABLE t (site, n, side, PRIMARY KEY (site, n, side))');
    return stack.adopt(host, ({ site }) => site.close());
  });
  const [laggard, ...writers] = hosts;
  const draw = world.drawFor('backlog');
  world.isWorking = false;
  await settle(world, hosts);
  for (let count = 0; count < TRANSACTIONS; count++) {
    const { site } = draw.pick(writers);
    const n = 1 + Number(site.rows(`SELECT max(n) FROM t WHERE site = '${site.node}'`));
    const rows = SIDES.map((side) => `('${site.node}', ${n}, ${side})`);
    site.app.exec(`INSERT INTO t VALUES ${rows.join()}`);
    await settle(world, writers);
  }
  const third = must(laggard, () => 'The cluster has no machine');
  await catchUp(world, third, draw.between(1, 3) * TURN_ROWS);
  third.machine.crash('kill');
  third.machine.start();
  await catchUp(world, third, TRANSACTIONS * SIDES.length);
}

/** Runs a sidecar until its file has `rows` rows, and checks each turn. */
async function catchUp(world: World, host: Host, rows: number): Promise<void> {
  const { site } = host;
  const count = (): number => Number(site.rows('SELECT count(*) FROM t'));
  for (let round = 0; count() < rows; round++) {
    assert.ok(round < ROUNDS_MAX, `${site.node} has only ${count()} of ${rows} rows`);
    const before = count();
    await world.sleep(100);
    await host.step('agree', 'receive');
    const turn = count() - before;
    assert.ok(turn < TURN_ROWS + SIDES.length, `${site.node} has applied ${turn} rows at once`);
    assert.deepEqual(site.rows(NO_PREFIX), [], 'A transaction is in part, or out of order');
  }
}

async function settle(world: World, hosts: readonly Host[]): Promise<void> {
  for (let round = 0; ; round++) {
    assert.ok(round < ROUNDS_MAX, 'The sidecars never become idle');
    await world.sleep(100);
    if (!(await Promise.all(hosts.map((host) => host.step(...STEPS)))).includes(true)) return;
  }
}
