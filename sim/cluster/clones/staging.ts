/** An operator starts clones of production's machines, as docs/guide/clones.md describes. */

import { must } from '../../../src/base/pure/assert.ts';
import { writeImage } from '../../common/disk-image.ts';
import type { Machine } from '../machine.ts';
import { runRecover } from '../recover.ts';
import { imageOf, type Site } from './site.ts';

/**
 * What happens while the clones start. `hidden`: the clones do not reach one original. `apart`: one
 * original reaches only the clones. `firewall`: the clones reach no original for a while.
 */
const TROUBLES = ['none', 'down', 'cut off', 'hidden', 'apart', 'firewall'] as const;

type Trouble = (typeof TROUBLES)[number];

/** An image is old if its original has run for so long since. */
const OLD_MS = 4000;

/** Starts one, two or all clones. None may get into production, and each must say why. */
export async function startClones(site: Site): Promise<void> {
  const { cluster, world, draw } = site;
  const trouble = draw.pick(TROUBLES);
  // Clones of all nodes that reach no original are a cluster that has moved.
  const count = draw.pick(trouble === 'firewall' ? [1, 2] : [1, 1, 2, 3]);
  const originals = draw.shuffle(cluster.members).slice(0, count);
  const clones = originals.map((original) => cloneOf(site, original));
  const names = draw.pick(['clones', 'clones', 'originals', 'nothing'] as const);
  const join = {
    clones: [...clones.map(({ command }) => command.address), site.newAddress()],
    originals: cluster.members.map(({ command }) => command.address),
    nothing: [],
  }[names];
  // A new image of an absent node, with a command line that fits production, is a moved disk.
  const mayBeNew =
    ['none', 'hidden', 'firewall'].includes(trouble) || (names === 'clones' && count === 1);
  if (!mayBeNew || draw.percent(25)) await world.sleep(OLD_MS);
  world.note('operator', `starts ${count} clones that name ${names}; trouble: ${trouble}`);
  world.count(`clones with ${trouble}`);
  const original = must(originals[0], () => 'No original');
  const repair = begin(site, trouble, { original, clones });
  for (const clone of clones) {
    clone.command = { ...clone.command, join };
    clone.start();
    await world.sleep(draw.pick([0, 0, 300, 2000]));
  }
  await useClones(site, clones, trouble === 'firewall');
  if (trouble === 'none' || trouble === 'hidden') await expectExits(site, clones);
  repair();
  await expectExits(site, clones);
  if (draw.percent(40)) await restartWithoutProduction(site, clones);
  for (const clone of clones) clone.retire();
}

/** The clone of a node that is down has its newest state. Only `--join` shows what it is. */
export async function cloneAbsentNode(site: Site): Promise<void> {
  const original = site.cluster.any(site.draw);
  original.crash('kill');
  const clone = cloneOf(site, original);
  clone.command = { ...clone.command, join: [clone.command.address, site.newAddress()] };
  clone.start();
  await useClones(site, [clone], false);
  original.start();
  await expectExits(site, [clone]);
  clone.retire();
}

/** Makes a separate cluster of a clone. It has production's options for the archive. */
export async function separateClone(site: Site): Promise<void> {
  const { cluster, world, draw } = site;
  const clone = cloneOf(site, cluster.any(draw));
  if (draw.percent(50)) {
    clone.start();
    await expectExits(site, [clone]);
  }
  await runRecover(world, clone, { purpose: 'separate', acceptsLoss: false });
  clone.start();
  if (draw.percent(50)) {
    await world.sleep(draw.exponential(40));
    clone.crash('power');
    clone.start();
  }
  await site.insist(clone, 'insert', ({ db }) => db.execute('INSERT INTO t VALUES (-1)'));
  await world.sleep(3000);
  if (world.plan.hasArchive) await site.expectLine([clone], /archive.*belongs to the cluster/);
  world.count('clones separated');
  clone.retire();
}

/** Returns a new machine with a snapshot of the disk of `original`. */
export function cloneOf(site: Site, original: Machine): Machine {
  const clone = site.newMachine(original.id);
  writeImage(clone.disk, imageOf(original));
  return clone;
}

/** Returns a function that ends the trouble. */
function begin(
  site: Site,
  trouble: Trouble,
  { original, clones }: { readonly original: Machine; readonly clones: readonly Machine[] },
): () => void {
  const { members } = site.cluster;
  const others = members.filter((one) => one !== original);
  switch (trouble) {
    case 'none':
      return () => {};
    case 'down':
      original.crash(site.draw.pick(['kill', 'power'] as const));
      return () => original.start();
    case 'cut off':
      return site.cut([original], [...others, ...clones]);
    case 'hidden':
      return site.cut([original], clones);
    case 'apart':
      return site.cut([original, ...others.slice(1)], [...others.slice(0, 1), ...clones]);
    case 'firewall':
      for (const clone of clones) clone.isOffline = true;
      return site.cut(members, clones);
  }
}

/** Sends writes to the clones for some seconds. */
async function useClones(site: Site, clones: readonly Machine[], mayServe: boolean): Promise<void> {
  const { world } = site;
  const write = async (clone: Machine): Promise<void> => {
    if ((await site.write(clone, -1)) && !mayServe)
      world.violate('identity', `a clone of ${clone.id} has acknowledged a write`);
  };
  for (let left = 9; left > 0 && clones.some(({ lifetime }) => lifetime !== null); left--) {
    for (const clone of clones) void write(clone);
    await world.sleep(1000);
  }
}

/** Waits until each of `clones` has exited, and said that it is one. */
export async function expectExits(
  { world, exits }: Site,
  clones: readonly Machine[],
): Promise<void> {
  for (const clone of clones) {
    const complaint = await world.eventually(15_000, () => {
      const reason = exits.get(clone) ?? 'it still runs';
      return /clone.*recover --separate/s.test(reason) ? null : `a clone of ${clone.id}: ${reason}`;
    });
    world.violate('identity', complaint);
  }
}

/** A service manager starts the clones again and again, also when nobody could recognize them. */
async function restartWithoutProduction(site: Site, clones: readonly Machine[]): Promise<void> {
  const repair = site.cut(site.cluster.members, clones);
  for (const clone of clones) {
    site.exits.delete(clone);
    clone.crash('power');
    clone.start();
  }
  await expectExits(site, clones);
  repair();
}
