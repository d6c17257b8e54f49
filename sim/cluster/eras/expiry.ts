/** Checks the time of SQL, and that what is old goes away. */

import { DATA, type Machine, type Running } from '../machine.ts';
import type { Owner } from './owner.ts';
import type { Setting } from './setting.ts';

const TIME = 'time';

/** How far the time that nodes take from each other may be off. */
const OFF_MS = 1000;

/** The sweep of the history and the end of a drop need some time. */
const SWEEP_MS = 8000;

/** While the clients work, 'now' in a write must be right whenever a majority of the clocks is. */
export async function watchTime(setting: Setting): Promise<void> {
  const { cluster } = setting;
  const { world } = cluster;
  const draw = world.drawFor(`time ${world.now}`);
  const run = async ({ db }: Running): Promise<number> => {
    const sql = "REPLACE INTO time (rowid, ms) VALUES (1, unixepoch('subsec') * 1000) RETURNING ms";
    const [, written] = await db
      .database(TIME)
      .batch(['CREATE TABLE IF NOT EXISTS time (ms)', sql]);
    return Number(written?.rows[0]?.['ms']);
  };
  const create = ({ db }: Running): Promise<void> => db.databases.create(TIME);
  await cluster.ask(cluster.any(draw), { client: 'time', what: 'create', run: create });
  for (; world.isWorking; await world.sleep(1000)) {
    const [beganMs, fromMs] = [world.now, world.clock.calendar()];
    const answer = await cluster.ask(cluster.any(draw), { client: 'time', what: 'now', run });
    if (answer.kind !== 'done' || world.clocks.mayBeWrong(beganMs)) continue;
    world.count(`now judged${world.clocks.anyIsWrong(beganMs) ? ' beside a wrong clock' : ''}`);
    if (answer.value < fromMs - OFF_MS || answer.value > world.clock.calendar() + OFF_MS)
      world.violate('clock', `'now' is off by ${Math.round(answer.value - fromMs)} ms`);
  }
}

/** Drops the databases of an owner with a short window, and waits until nothing is left of them. */
export async function checkExpiry(owner: Owner): Promise<void> {
  const { cluster } = owner.setting;
  const { world } = cluster;
  const name = owner.names[0] as string;
  if (!owner.model.contents.has(name))
    await owner.demand(`create ${name}`, null, (all) => all.create(name, owner.settings));
  const known = (cluster.members[0] as Machine).running?.node.databases;
  const group = (await known?.list(10_000))?.find((one) => one.name === name)?.id;
  const { time } = owner.mark();
  await owner.demand(`drop ${name}`, null, (all) => all.drop(name));
  await world.sleep(owner.settings.historyMs + SWEEP_MS);
  for (const options of [{}, { at: time }]) {
    const answer = await owner.send(`restore ${name}`, ({ db }) =>
      db.databases.restore(name, options),
    );
    if (answer.kind !== 'refused') world.violate('expiry', `${name} comes back after its window`);
  }
  const listed = await owner.send('list dropped', ({ db }) => db.databases.dropped());
  if (listed.kind !== 'done' || listed.value.some((one) => one.name === name))
    world.violate('expiry', `${name} is still listed: ${JSON.stringify(listed)}`);
  world.count('expired windows judged');
  // For an archive, nodes keep an hour.
  if (world.plan.hasArchive) return;
  const own = new RegExp(`^${DATA}/history/${group}[-.]`);
  const file = cluster.members.flatMap(({ disk }) => disk.files()).find((path) => own.test(path));
  world.count('expired files judged');
  if (file !== undefined) world.violate('expiry', `${file} is still there`);
}
