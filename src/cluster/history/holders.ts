/** The timeline of a cluster's own databases, from its catalog. */

import type { GroupId } from '../../base/pure/ids.ts';
import type { NameRow } from '../catalog/name-rows.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import type { Parts } from '../control/parts.ts';
import { type Holder, Timeline } from './timeline.ts';

/** A group of this cluster. */
export interface OwnHolder extends Holder {
  /** Null if its history has expired, and only its names are still known. */
  readonly record: DatabaseRecord | null;
}

/** Returns the groups that are or were databases, in the order in which they were made. */
export function holdersIn({ databases, retired }: Catalog): DatabaseRecord[] {
  const all = [...retired.values(), ...databases.values()];
  return all.filter(({ name }) => name !== null).sort((a, b) => a.id - b.id);
}

/** Returns the last group of each database that has the name or ended with it, newest first. */
export function lastHoldersIn(catalog: Catalog, name: string): DatabaseRecord[] {
  const last = new Map(holdersIn(catalog).map((record) => [record.lineage, record]));
  const endOf = ({ endedMs }: DatabaseRecord): number => endedMs ?? Number.MAX_SAFE_INTEGER;
  const own = [...last.values()].filter((record) => record.name === name);
  return own.sort((a, b) => endOf(b) - endOf(a) || b.id - a.id);
}

/** Returns the retired groups by their lineage, oldest first. */
export function retiredIn({ retired }: Catalog): Map<GroupId, DatabaseRecord[]> {
  const all = [...retired.values()].filter(({ name }) => name !== null);
  return Map.groupBy(
    all.sort((a, b) => a.id - b.id),
    ({ lineage }) => lineage,
  );
}

/** Returns the timeline of all databases that have had a name. */
export async function timelineOf(
  { agent, table }: Parts,
  name: string,
): Promise<Timeline<OwnHolder>> {
  // The rows are read later, and may be newer than the records.
  const { catalog } = agent;
  const records = groupsAbout(catalog, name, await table.readNames(name, []));
  const rows = await table.readNames(
    name,
    records.map(({ id }) => id),
  );
  const isKnown = ({ holder }: NameRow): boolean =>
    holder <= catalog.newestId && catalog.databases.get(holder)?.name !== null;
  return new Timeline(holdersOf(records, rows.filter(isKnown), catalog));
}

/** Returns the groups of every database that has had the name. */
function groupsAbout(catalog: Catalog, name: string, rows: readonly NameRow[]): DatabaseRecord[] {
  const all = holdersIn(catalog);
  const ids = new Set(rows.map(({ holder }) => holder));
  const own = all.filter((record) => record.name === name || ids.has(record.id));
  const lineages = new Set(own.map(({ lineage }) => lineage));
  return all.filter(({ lineage }) => lineages.has(lineage));
}

function holdersOf(
  records: readonly DatabaseRecord[],
  rows: readonly NameRow[],
  catalog: Catalog,
): OwnHolder[] {
  const rowsOf = Map.groupBy(rows, ({ holder }) => holder);
  const endOf = new Map<GroupId, number | null>();
  const holders: OwnHolder[] = [];
  for (const record of records) {
    const { id, lineage, begins, endedMs } = record;
    const names = namesIn(rowsOf.get(id) ?? [], record.name as string);
    // Release 0.3 recorded only when groups ended.
    const namedMs = names.namedMs ?? endOf.get(lineage) ?? null;
    holders.push({ ...names, namedMs, endedMs, lineage, begins, record });
    endOf.set(lineage, endedMs);
  }
  // The catalog has forgotten the lineages of these, but a successor begins with the same stamp.
  const expired = [...rowsOf].filter(
    ([id]) => !catalog.databases.has(id) && !catalog.retired.has(id),
  );
  const firstRows = new Map(
    rowsOf.values().map(([first]) => [`${first?.since} ${first?.name}`, first as NameRow]),
  );
  for (const [id, own] of expired) {
    const last = own.at(-1) as NameRow;
    const { name, until: endedMs } = last;
    const isReplaced = (firstRows.get(`${endedMs} ${name}`)?.id ?? 0) > last.id;
    const lineage = `expired ${id}`;
    holders.push({ ...namesIn(own, name), endedMs, lineage, isReplaced, begins: 0, record: null });
  }
  return holders;
}

/** Interprets the rows of one group up to its last name. Rows that are newer are left out. */
export function namesIn(
  rows: readonly NameRow[],
  name: string,
): Pick<Holder, 'name' | 'renames' | 'namedMs' | 'order'> {
  const own = rows.slice(0, rows.findLastIndex((row) => row.name === name) + 1);
  const renames = own.slice(0, -1).map((row) => ({ name: row.name, untilMs: row.until as number }));
  return { name, renames, namedMs: own[0]?.since ?? null, order: own.at(-1)?.id ?? 0 };
}
