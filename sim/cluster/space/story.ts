/**
 * The story of a tight disk. One client's undos, another's loads and a third's endless uploads
 * exceed the limit of the history, or fill the disks. A quiet database must keep its past.
 */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import {
  drawFaults,
  drawPaced,
  faultAt,
  MILD_FAULTS,
  TIGHT_HISTORY_BYTES,
  voters,
} from '../draw-plan.ts';
import { awaitMembers } from '../eras/disasters.ts';
import { Setting } from '../eras/setting.ts';
import { Faults } from '../faults.ts';
import { intercept } from '../intercept.ts';
import { DATA, type Running } from '../machine.ts';
import { PHASES } from '../plan.ts';
import { appendAndRead, fileWith, upload } from '../rows.ts';
import { type Story, variant } from '../story.ts';
import { Keeper } from './keeper.ts';
import { type State, Tenant } from './tenant.ts';

/** What the databases, their history and temporary files may take before the last are refused. */
const ROOM_BYTES = 2_000_000;

/** History gives way this much earlier. In production, that is more than a run can write. */
const MARGIN_BYTES = 250_000;

/** More than any one group of the client that loads. */
const QUIET_BYTES = 20_000;

const CALM_MS = 5000;

const LIMIT = space('limit');
const DISK = space('disk');
const ALONE = { roles: voters(1), faults: [], aim: null };

/** The stories in which the limit of the history, or the disk, is too small. */
export const SPACE_STORIES: readonly Story[] = [
  LIMIT,
  DISK,
  variant(LIMIT, 'space/calm-limit', ALONE),
  variant(DISK, 'space/calm-disk', ALONE),
  variant(LIMIT, 'space/restart', ALONE, (draw) => ({
    faults: [5000, 12_000].map((atMs) => faultAt(draw, 'blackout', { atMs, forMs: 100 })),
  })),
];

function space(tight: 'limit' | 'disk'): Story {
  return {
    name: `space/${tight}`,
    weight: 50,
    plan: (seed, draw) => ({
      ...drawPaced(seed, draw),
      ...(tight === 'limit' && { historyBytesMax: TIGHT_HISTORY_BYTES }),
      roles: voters(draw.pick([1, 3])),
      faults: drawFaults(draw, MILD_FAULTS, { count: draw.below(4), untilMs: 20_000 }),
      aim: draw.percent(30) ? draw.pick(PHASES) : null,
    }),
    script: (cluster, states) => tell(new Setting(cluster, states), tight),
  };
}

async function tell(setting: Setting, tight: 'limit' | 'disk'): Promise<void> {
  const free: { history: number } = FREE_BYTES;
  using _margin = intercept(free, 'history', () => FREE_BYTES.growth + MARGIN_BYTES);
  const { cluster } = setting;
  const { world } = cluster;
  const counts = (path: string): boolean => !path.startsWith(`${DATA}/journal/`);
  if (tight === 'disk')
    for (const { disk } of cluster.machines)
      disk.capacity = { bytes: FREE_BYTES.growth + ROOM_BYTES, counts };
  await awaitMembers(setting);
  await world.sleep(CALM_MS);
  const quiet = new Tenant(setting, 'quiet');
  const first = await writeQuietly(quiet);
  const keeper = new Keeper(new Tenant(setting, 'keeper'));
  const faults = new Faults(cluster);
  const working = Promise.all([
    keeper.run(),
    loadOften(new Tenant(setting, 'loader')),
    tight === 'disk' ? uploadEndlessly(new Tenant(setting, 'uploader')) : null,
  ]);
  await world.sleep(world.plan.workMs);
  world.isWorking = false;
  await Promise.all([faults.repairAll(), working]);
  await awaitMembers(setting);
  await world.sleep(CALM_MS);
  await keeper.check();
  await quiet.expectPast('quiet', first, 'past');
  await listAtOnce(quiet);
  for (const { running } of cluster.members) {
    const { givenUp } = setting.states.partsOf(running as Running).node.history;
    world.count(`nodes that ${givenUp > 0 ? 'have' : 'have not'} given up history`);
  }
}

/** Returns the first state of a database that nobody uses afterwards. */
async function writeQuietly(tenant: Tenant): Promise<State> {
  const answer = await tenant.send('fill quiet', async ({ db }) => {
    await db.databases.create('quiet');
    const first = await appendAndRead(db.database('quiet'), 1);
    await db.database('quiet').execute(`CREATE TABLE bulk AS SELECT randomblob(${QUIET_BYTES})`);
    return first;
  });
  if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
  return answer.value;
}

async function loadOften(tenant: Tenant): Promise<void> {
  const { world, draw } = tenant;
  for (; world.isWorking; await world.sleep(draw.exponential(world.plan.thinkMs)))
    await tenant.send('load', ({ db }) =>
      db.databases.load('loaded', upload(fileWith(-1)), { onWarning: () => {} }),
    );
}

/** Sends scripts until they are refused. Some first keep the disk nearly full for a while. */
async function uploadEndlessly(tenant: Tenant): Promise<void> {
  const { world, draw } = tenant;
  const piece = Buffer.from('SELECT 1;'.padEnd(32_768));
  const script = async function* (running: Running): AsyncGenerator<Uint8Array> {
    const { clock, disk, directory } = tenant.setting.states.partsOf(running).node.uploads;
    const holdUntil = world.now + draw.pick([0, 12_000]);
    const isNearlyFull = (): boolean =>
      disk.freeBytes(directory) < FREE_BYTES.growth + 3 * piece.length;
    for (let bytes = 0; bytes < 2 * ROOM_BYTES; bytes += piece.length) {
      if (!world.isWorking) throw new Error('the client has left');
      yield piece;
      do await sleep(clock, 20);
      while (world.isWorking && world.now < holdUntil && isNearlyFull());
    }
  };
  for (; world.isWorking; await world.sleep(draw.exponential(2000))) {
    const answer = await tenant.send('upload', (running) =>
      running.db.databases.load('endless', script(running)),
    );
    world.count(`endless upload ${answer.kind === 'refused' ? answer.code : answer.kind}`);
    if (answer.kind === 'done') world.violate('files', 'an upload was larger than the disk');
  }
}

/** More listings than may run at a time all get their turn. */
async function listAtOnce(tenant: Tenant): Promise<void> {
  const answer = await tenant.send('list at once', ({ db }) =>
    Promise.all(Array.from({ length: 10 }, () => db.databases.history('quiet'))),
  );
  if (answer.kind !== 'done' || answer.value.some(({ length }) => length < 2))
    tenant.world.violate('past', `cannot list the quiet database: ${JSON.stringify(answer)}`);
}
