import { type Catalog, isAligned } from '../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import type { Draw } from '../common/random.ts';
import type { World } from './world.ts';

/** A new cluster has begun its restore by then. */
const RESTORE_MS = 60_000;

/**
 * Keeps `world.phases` equal to the newest catalog that any node has read, and lets faults follow
 * each new phase. Returns a function that ends the watch.
 */
export function watchPhases(world: World): () => void {
  const read = Reflect.get(CatalogTable.prototype, 'read');
  let hasHappened = (): boolean => true;
  CatalogTable.prototype.read = async function (this: CatalogTable): Promise<Catalog> {
    const [{ index }, before] = [this, world.phases];
    const catalog = await read.call(this);
    if (index <= world.phasesIndex && hasHappened()) return catalog;
    hasHappened = world.events.survival();
    world.phasesIndex = index;
    world.phases = phasesOf(catalog);
    for (const phase of world.phases) if (!before.includes(phase)) world.onPhase(phase);
    return catalog;
  };
  return () => (CatalogTable.prototype.read = read);
}

/** Waits until a cluster that has just been started is in the middle of its restore. */
export async function awaitRestoring(world: World, draw: Draw): Promise<void> {
  const begun = Promise.withResolvers<string | null>();
  const timer = world.clock.after(RESTORE_MS, () => begun.resolve('no restore begins'));
  world.phasesIndex = 0;
  world.onPhase = () => begun.resolve(null);
  world.violate('restored', await begun.promise);
  world.onPhase = () => {};
  timer.cancel();
  await world.sleep(draw.exponential(draw.pick([10, 100])));
}

function phasesOf({ operations, databases }: Catalog): string[] {
  const behind = [...databases.values()].filter((one) => !isAligned(one)).map(({ id }) => id);
  const used = new Set(operations.flatMap(({ old, made }) => [old, made]));
  const phases = operations.map(({ kind, phase, old, made }) => {
    const isFenced = phase === 'decided' && behind.every((id) => id !== old && id !== made);
    return `${kind} ${isFenced ? 'fenced' : phase}`;
  });
  return behind.some((id) => !used.has(id)) ? [...phases, 'configure decided'] : phases;
}
