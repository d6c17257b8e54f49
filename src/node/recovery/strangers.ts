/**
 * In two pasts, the node and the archive may each have given the same group number to something
 * new. The archive's volume or database is then a *stranger*: it has nothing to do with the node's.
 * A comparison names it by its negated lineage, which no group of the node has.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { type ArchivedGroup, type ComparedNode, lineagesIn } from '../../cluster/archive/newer.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { NewerInArchive } from '../../cluster/catalog/survived.ts';
import { type OwnSubject, stateIn } from '../../cluster/databases/recovery-plan.ts';
import { pastsOf } from './pasts.ts';

/** What the node has. */
interface OwnSide extends ComparedNode {
  readonly catalog: Catalog;
  /** By their lineages. */
  readonly subjects: ReadonlyMap<GroupId, OwnSubject>;
}

/** Returns the lineages of the archive's strangers. @throws {QuorliteError} `disk` */
export async function strangersIn(reader: Reader, node: OwnSide): Promise<GroupId[]> {
  const lineages = lineagesIn(reader.manifest, node.survived);
  const strangers: GroupId[] = [];
  for (const record of node.catalog.databases.values()) {
    const groups = record.name === null ? undefined : lineages.get(record.lineage);
    if (groups !== undefined && !(await isSame(reader, node, { record, groups })))
      strangers.push(record.lineage);
  }
  return strangers;
}

/** Keeps the writes of strangers apart. Their drops and names concern nothing on the node. */
export function withStrangersApart(
  newer: readonly NewerInArchive[],
  strangers: readonly GroupId[],
): NewerInArchive[] {
  const all = new Set(strangers);
  return newer.flatMap((one) => {
    if (!all.has(one.lineage)) return one;
    return one.kind === 'writes' ? { ...one, lineage: -one.lineage } : [];
  });
}

/** Returns the lineage that the archive itself has for one of a comparison. */
export function lineageInArchive(lineage: GroupId): GroupId {
  return Math.abs(lineage);
}

/** A database that the node has renamed in its own past may seem a stranger. Both then stay. */
async function isSame(
  reader: Reader,
  node: OwnSide,
  {
    record,
    groups,
  }: { readonly record: DatabaseRecord; readonly groups: readonly ArchivedGroup[] },
): Promise<boolean> {
  const { survived, laterCatalog, subjects } = node;
  const { volume } = record.settings;
  if (groups.every(({ settings }) => settings.volume !== volume)) return false;
  if (volume !== undefined || laterCatalog !== 'two pasts') return true;
  const names = groups.flatMap((one) => [one, ...one.renames].map(({ name }) => name));
  // An earlier recovery has noted the name that the database had then.
  const ownNames = [record.name, survived.logs[record.id]?.name];
  if (names.some((name) => ownNames.includes(name))) return true;
  const state = stateIn(subjects.get(record.lineage));
  if (state === null) return false;
  const [{ group }] = state.states;
  return (await pastsOf(reader, node, { own: state, offered: group })) !== 'two';
}
