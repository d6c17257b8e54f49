/** A node reads only what has changed in the catalog, and must get what a full read would give. */

import { isDeepStrictEqual } from 'node:util';

import { catalogOf } from '../../src/cluster/catalog/contents.ts';
import type { Catalog } from '../../src/cluster/catalog/records.ts';
import { SortedMap } from '../../src/cluster/catalog/sorted-map.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import type { World } from './world.ts';

const QUERIES = {
  databases: 'SELECT * FROM databases',
  retired: 'SELECT * FROM retired',
  operations: "SELECT * FROM operations WHERE phase NOT IN ('done', 'failed')",
  users: 'SELECT * FROM users',
  fenced: 'SELECT * FROM fenced',
  active_copy: 'SELECT * FROM active_copy',
  volume_terms: 'SELECT * FROM volume_terms',
  touched: 'SELECT 1 FROM touched LIMIT 1',
};

const COMPARED = [
  'databases',
  'retired',
  'unsettled',
  'chains',
  'fenced',
  'attached',
  'operations',
  'planned',
  'users',
  'cohorts',
] as const;

/** A change can write a row without changing it. So many in one read are a cost that grows. */
const REREAD_MAX = 12;

/** Checks every read of every node. Returns a function that ends the watch. */
export function watchCatalogViews(world: World): () => void {
  const read = Reflect.get(CatalogTable.prototype, 'read');
  /** The latest catalog of each node that has `touched`, and the latest that was compared. */
  const [tracked, seen] = [new WeakMap<CatalogTable, Catalog>(), new WeakSet<Catalog>()];
  const check = async (table: CatalogTable, catalog: Catalog, index: number): Promise<void> => {
    const before = tracked.get(table);
    const rows = await Promise.all(Object.values(QUERIES).map((sql) => table.select(sql)));
    const tables = Object.fromEntries(Object.keys(QUERIES).map((name, at) => [name, rows[at]]));
    if (table.changedIndex !== index || tables['touched']?.length !== 1) return;
    tracked.set(table, catalog);
    world.count('catalog views compared');
    world.violate('catalog', differenceOf(catalog, catalogOf(tables)));
    if (before !== undefined) world.violate('catalog', wasteOf(catalog, before));
  };
  CatalogTable.prototype.read = async function (this: CatalogTable): Promise<Catalog> {
    const index = this.changedIndex;
    const catalog = await read.call(this);
    // A node that fails meanwhile has no view to compare.
    if (!seen.has(catalog)) check(this, catalog, index).catch(() => {});
    seen.add(catalog);
    return catalog;
  };
  return () => (CatalogTable.prototype.read = read);
}

function differenceOf(view: Catalog, whole: Catalog): string | null {
  const listed = (part: unknown): unknown => {
    if (part instanceof SortedMap) return [...part.entries()];
    return part instanceof Map ? new Map([...part].map(([key, one]) => [key, listed(one)])) : part;
  };
  const wrong = COMPARED.find(
    (part) => !isDeepStrictEqual(listed(view[part]), listed(whole[part])),
  );
  return wrong === undefined ? null : `a node's view of "${wrong}" differs from a full read`;
}

function wasteOf({ databases }: Catalog, before: Catalog): string | null {
  const { length } = databases
    .changedSince(before.databases)
    .filter((id) => isDeepStrictEqual(databases.get(id), before.databases.get(id)));
  return length > REREAD_MAX ? `a node has read ${length} unchanged databases again` : null;
}
