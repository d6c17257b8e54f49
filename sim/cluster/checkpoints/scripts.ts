/** Scripts about the increments of `main.state`, and about a WAL in the temporary file. */

import { must } from '../../../src/base/pure/assert.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { decodeStateHead, STATE_HEAD_BYTES } from '../../../src/sqlite/pages/state-head.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import { appendWithKey, idsIn } from '../rows.ts';
import { setUp } from '../work.ts';
import { keepSpillOnDisks } from './spill-files.ts';
import { TaggedRows } from './tagged-rows.ts';

const ROUNDS = 30;

/** A checkpoint syncs fewer files. */
const SYNCS_MAX = 8;

/** With enough pages, a checkpoint does not replace `main.db`. */
const FILL = 'CREATE TABLE IF NOT EXISTS filler AS SELECT zeroblob(100000)';

/** The only node loses power at any sync of a checkpoint, and keeps each row and each reply. */
export async function cutPower(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const draw = world.drawFor('checkpoints');
  const machine = must(cluster.machines[0], () => 'There is no machine');
  await setUp(cluster);
  await insist(cluster, machine, ({ db }) => db.execute(FILL));
  for (let id = 0; id < ROUNDS; id++) {
    await insist(cluster, machine, (running) => write(running, id));
    const reached = syncNumber(machine, draw.below(SYNCS_MAX));
    await Promise.race([reached, machine.ask(checkpoint)]);
    await world.sleep(draw.below(3));
    machine.disk.onSync = null;
    if (machine.disk.files().some((path) => path.endsWith('main.state.next')))
      world.count('checkpoints: interrupted');
    machine.crash(draw.pick(['power', 'power', 'kill']));
    machine.start();
    await insist(cluster, machine, async (running) => {
      await write(running, draw.below(id + 1));
      const ids = await idsIn(running.db);
      if (ids.length !== id + 1) world.violate('keys', `after row ${id}, there are ${ids.join()}`);
    });
  }
}

/**
 * The only node replaces more pages than its memory holds, also during their checkpoint. It loses
 * power at any sync of that checkpoint, or soon after its end, and keeps each row.
 */
export async function cutPowerAfterSpilling(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const draw = world.drawFor('checkpoints');
  const machine = must(cluster.machines[0], () => 'There is no machine');
  const rows = new TaggedRows(world);
  keepSpillOnDisks(cluster);
  await setUp(cluster);
  await insist(cluster, machine, (running) => rows.create(running));
  await insist(cluster, machine, checkpoint);
  for (let round = 0; round < ROUNDS; round++) {
    await insist(cluster, machine, (running) => rows.change(running));
    rows.acknowledge();
    const saved = machine.ask(checkpoint);
    if (draw.percent(50)) await saved;
    else await Promise.race([syncNumber(machine, draw.below(SYNCS_MAX)), saved]);
    machine.disk.onSync = null;
    const changed = machine.ask((running) => rows.change(running));
    await Promise.race([changed, world.sleep(draw.below(6))]);
    if (machine.disk.files().some((path) => path.endsWith('main.db-wal')))
      world.count('checkpoints: interrupted');
    machine.crash(draw.pick(['power', 'power', 'power', 'kill']));
    if ((await changed).kind === 'done') rows.acknowledge();
    machine.start();
    await insist(cluster, machine, (running) => rows.check(running));
    await insist(cluster, machine, checkpoint);
  }
}

/** A member can go back to 0.7 until all have left it. Only then does version 2 begin. */
export async function upgradeLast(cluster: Cluster): Promise<void> {
  const { world, machines } = cluster;
  const saveAll = async (id: number): Promise<void> => {
    for (const machine of machines) {
      await insist(cluster, machine, (running) => write(running, id));
      await insist(cluster, machine, checkpoint);
    }
  };
  {
    using _older = intercept(NodeHost.prototype, 'formatOf', () => () => 7);
    await setUp(cluster);
    await saveAll(0);
    if (machines.some(hasVersion2)) world.violate('files', '0.7 cannot read a main.state');
  }
  await world.sleep(10_000);
  await saveAll(1);
  if (!machines.every(hasVersion2)) world.violate('files', 'a node still writes version 1');
}

async function insist(
  cluster: Cluster,
  machine: Machine,
  run: (running: Running) => Promise<unknown>,
): Promise<void> {
  const request = { client: 'checkpoints', what: 'use main', run };
  cluster.world.violate('available', await cluster.insist(machine, request));
}

function write({ node }: Running, id: number): Promise<number> {
  return appendWithKey(node, 'main', { id, key: `the key of row ${id}` });
}

async function checkpoint({ node }: Running): Promise<void> {
  await (await node.databases.find('main')).compact();
}

/** Resolves when a file's sync begins, after `skipped` others. */
async function syncNumber({ disk }: Machine, skipped: number): Promise<void> {
  for (let count = 0; count <= skipped; count++)
    await new Promise((resolve) => (disk.onSync = resolve));
}

function hasVersion2({ disk }: Machine): boolean {
  return disk
    .image('written')
    .files.values()
    .some((bytes) => decodeStateHead(bytes.subarray(0, STATE_HEAD_BYTES)) !== null);
}
