/** The ends of a cluster, and what the next one must have. */

import type { Running } from '../machine.ts';
import type { Machine, Restoring } from '../machine.ts';
import { awaitRestoring } from '../phases.ts';
import { recover } from '../recover.ts';
import { append, idsIn } from '../rows.ts';
import { type Contents, textOf } from './model.ts';
import type { Owner } from './owner.ts';
import type { Setting } from './setting.ts';

/** The row that a client writes to `main` while the cluster is restored. */
const EARLY_ROW = 1_000_000;

/** Makes a machine miss entries in one of several ways. Returns a function that ends this. */
export function makeLag(setting: Setting, survivor: Machine, way: number): () => void {
  const { world } = setting.cluster;
  const { id } = survivor;
  setting.lagging = survivor;
  if (way !== 0) world.starved.add(id);
  if (way <= 1) world.deaf.add(id);
  // It then learns that a load is decided, but neither gets the copy nor sees the end.
  world.onPhase = (phase) => void (phase === 'load decided' && world.deaf.add(id));
  return () => {
    world.onPhase = () => {};
    world.starved.delete(id);
    world.deaf.delete(id);
    setting.lagging = null;
  };
}

/** Makes a new cluster of one machine, and lets new ones join it. */
export async function recoverFrom(
  setting: Setting,
  survivor: Machine,
  acceptsLoss: boolean,
): Promise<void> {
  const { cluster } = setting;
  await recover(cluster, survivor, acceptsLoss);
  await awaitMembers(setting);
  for (const role of cluster.world.plan.roles.slice(1)) cluster.add(role);
  await awaitMembers(setting);
}

/**
 * Starts a new cluster from the archive. Its nodes crash, may run without the option for a while,
 * and get requests all the time. Returns what the cluster has acknowledged meanwhile.
 */
export async function restoreFrom(
  setting: Setting,
  restores: Restoring,
  names: readonly string[],
): Promise<{ readonly created: Set<string>; readonly hasRow: boolean }> {
  const { cluster } = setting;
  const { world } = cluster;
  const draw = world.drawFor(`restore ${setting.era}`);
  cluster.found(restores);
  const done = { created: new Set<string>(), hasRow: false, isOver: false };
  const intrude = async (): Promise<void> => {
    for (; !done.isOver; await world.sleep(draw.exponential(30))) {
      const name = draw.pick(names);
      if (name === 'main' && done.hasRow) continue;
      const run = ({ db }: Running): Promise<void> =>
        name === 'main' ? append(db, EARLY_ROW, false) : db.databases.create(name);
      const answer = await cluster.ask(cluster.any(draw), {
        client: 'early',
        what: `use ${name}`,
        run,
      });
      world.count(`request during a restore ${answer.kind}`);
      if (name === 'main') done.hasRow = answer.kind === 'done';
      else if (answer.kind === 'done') done.created.add(name);
    }
  };
  const intruding = intrude();
  await awaitRestoring(world, draw);
  if (draw.percent(70)) await restartAll(setting, draw.percent(50) ? undefined : restores);
  await world.sleep(3000);
  if (cluster.machines.some((one) => one.restores === undefined))
    await restartAll(setting, restores);
  await awaitMembers(setting);
  done.isOver = true;
  await intruding;
  world.count('clusters restored');
  return done;
}

/** Checks that an owner's names have what was acknowledged early, and otherwise `expected`. */
export async function checkRestored(
  owner: Owner,
  expected: Contents | null,
  early: { readonly created: Set<string>; readonly hasRow: boolean },
): Promise<void> {
  const { world } = owner.setting.cluster;
  const found = await observed(owner);
  const main = found.get('main')?.rows;
  if (main !== undefined && early.hasRow && !main.includes(EARLY_ROW))
    world.violate('restored', 'a write that was acknowledged during the restore is gone');
  const restored = new Map<string, { rows: readonly number[] }>();
  for (const [name, { rows }] of found) {
    const isNew = rows.length === 0 && expected?.has(name) === false;
    if (!isNew) restored.set(name, { rows: rows.filter((id) => id !== EARLY_ROW) });
  }
  const strange = [...restored.values()].find(({ rows }) => !owner.model.hasSeen(rows));
  const taken = [...early.created].find((name) => expected?.has(name) === true);
  if (taken !== undefined)
    world.violate('restored', `a client could create ${taken}, which was to be restored`);
  else if (expected === null ? strange !== undefined : textOf(restored) !== textOf(expected))
    world.violate(
      'restored',
      `the new cluster has ${textOf(restored)} instead of ${expected && textOf(expected)}`,
    );
  world.count(`restored names judged ${expected === null ? 'by their rows' : 'exactly'}`);
  owner.adopt(found);
}

/** Checks that a survivor has the last contents of an owner, or earlier ones if it has lagged. */
export async function checkRecovered(owner: Owner, hasLagged: boolean): Promise<void> {
  const { world } = owner.setting.cluster;
  const { model } = owner;
  const found = await observed(owner);
  const isSame = textOf(found) === textOf(model.contents) && owner.unsure === null;
  const isEarlier = [...found.values()].every(({ rows }) => model.hasSeen(rows));
  if (!isSame && !(hasLagged && isEarlier))
    world.violate(
      'restored',
      `the survivor has ${textOf(found)} instead of ${textOf(model.contents)}`,
    );
  world.count(`recovered names judged ${hasLagged ? 'by their rows' : 'exactly'}`);
  if (hasLagged) owner.adopt(found);
}

async function observed(owner: Owner): Promise<Contents> {
  const { world } = owner.setting.cluster;
  let found = null as Contents | null;
  const unread = await world.eventually(30_000, async () => {
    found = await owner.observe();
    return found === null ? `the names ${owner.names.join()} cannot be read` : null;
  });
  if (found === null) throw new Error(String(unread));
  return found;
}

async function restartAll({ cluster }: Setting, restores: Restoring | undefined): Promise<void> {
  for (const machine of cluster.machines) machine.crash('power');
  await cluster.world.sleep(100);
  for (const machine of cluster.machines) {
    machine.restores = restores;
    machine.start();
  }
  cluster.world.count(`restores interrupted, then ${restores ? 'with' : 'without'} the option`);
}

/** Waits until `main` answers through every machine. */
export async function awaitMembers({ cluster }: Setting): Promise<void> {
  const read = { client: 'operator', what: 'read main', run: ({ db }: Running) => idsIn(db) };
  for (const machine of cluster.machines) {
    const complaint = await cluster.insist(machine, read);
    if (complaint !== null) throw new Error(complaint);
  }
}
