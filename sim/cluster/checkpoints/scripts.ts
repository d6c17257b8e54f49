/** Scripts about the increments of `main.state`. */

import { must } from '../../../src/base/pure/assert.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { decodeStateHead, STATE_HEAD_BYTES } from '../../../src/sqlite/pages/state-head.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import { appendWithKey, idsIn } from '../rows.ts';
import { setUp } from '../work.ts';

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
