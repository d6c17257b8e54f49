/** The catalog of a stopped node as its first start will leave it. Nothing here does I/O. */

import type { GroupId } from '../../base/pure/ids.ts';
import { recordOfPinned } from '../../cluster/catalog/pinned-rows.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { withRestoredFiles } from '../../cluster/databases/recovery.ts';
import { sortOut, type Survivor } from '../../cluster/databases/survivor.ts';
import type { PinnedRow } from '../../database/pinned/files.ts';

/** The groups after the first start. */
export interface RecordsAtStart {
  /** Each group that has had a name, in the order of their ids. */
  readonly records: readonly DatabaseRecord[];
  /** The groups that keep their names, because a decided operation is taken back. */
  readonly unreplaced: ReadonlySet<GroupId>;
}

/** The start ends the decided operations, or takes them back if the node lacks their copies. */
export function recordsAtStart(
  { found: { catalog }, databases: groups, unfinished }: Survivor,
  pinned: Iterable<PinnedRow>,
): RecordsAtStart {
  const all = new Map<GroupId, DatabaseRecord>();
  for (const row of pinned) all.set(row.id, recordOfPinned(row));
  for (const one of [...catalog.retired.values(), ...catalog.databases.values()])
    all.set(one.id, one);
  const change = (id: GroupId | null, fields: Partial<DatabaseRecord>): void => {
    const record = id === null ? undefined : all.get(id);
    if (record !== undefined) all.set(record.id, { ...record, ...fields });
  };
  const { lostCopies } = sortOut({ groups, records: catalog.databases });
  const abandoned = withRestoredFiles(catalog, lostCopies);
  const unreplaced = new Set<GroupId>();
  for (const { phase, kind, old, made, name } of catalog.operations) {
    if (phase !== 'decided') continue;
    if (made !== null && abandoned.includes(made)) {
      if (old !== null) unreplaced.add(old);
      continue;
    }
    if (kind !== 'rename') change(old, { endedMs: 0 });
    if (kind !== 'drop') change(made ?? old, { name });
  }
  for (const [id, jump] of Object.entries(unfinished?.jumps ?? {}))
    change(Number(id), { jumps: [...(all.get(Number(id))?.jumps ?? []), jump] });
  const named = [...all.values()].filter(({ name }) => name !== null);
  return { records: named.sort((a, b) => a.id - b.id), unreplaced };
}
