import { type Catalog, isAligned } from '../../src/cluster/catalog/records.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import type { World } from './world.ts';

/**
 * Keeps `world.phases` equal to the newest catalog that any node has read, and lets faults follow
 * each new phase. Returns a function that ends the watch.
 */
export function watchPhases(world: World): () => void {
  const read = Reflect.get(CatalogTable.prototype, 'read');
  let newest = 0;
  let hasHappened = (): boolean => true;
  CatalogTable.prototype.read = async function (this: CatalogTable): Promise<Catalog> {
    const [{ index }, before] = [this, world.phases];
    const catalog = await read.call(this);
    if (index <= newest && hasHappened()) return catalog;
    [newest, hasHappened, world.phases] = [index, world.events.survival(), phasesOf(catalog)];
    for (const phase of world.phases) if (!before.includes(phase)) world.onPhase(phase);
    return catalog;
  };
  return () => (CatalogTable.prototype.read = read);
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
