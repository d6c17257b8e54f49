import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { cellToHex } from '../rows/cell.ts';
import { absentValue } from './absent.ts';
import { hasData, KINDS } from './objects.ts';
import { keySignature, type Revision, type SharedColumn } from './revision.ts';
import { saveTracked, type Tracked } from './tracked.ts';

/** A local change of the schema. */
export interface LocalChange {
  readonly tracked: Tracked;
  /** The versions of this schema object that the cluster stores. Empty if the object is new. */
  readonly history: readonly Revision[];
}

/**
 * Creates a revision for each local schema change. The cluster already has `count` revisions, so
 * the new ones are numbered from `count + 1`.
 */
export function propose(file: AppFile, changes: readonly LocalChange[], count: number): Revision[] {
  const proposals: Revision[] = [];
  const next = (): number => count + proposals.length + 1;
  for (const change of changes.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const { tracked, history } = change;
    const latest = history.at(-1);
    if (latest !== undefined && needsReplacing(file, change)) {
      // Propose only to drop the old table. A later call proposes its replacement, if any.
      proposals.push({ ...latest, number: next(), sql: null });
      continue;
    }
    const object = latest?.object ?? next();
    proposals.push({ ...tracked.object, number: next(), object, columns: columnsOf(file, change) });
    tracked.proposed = { sql: tracked.object.sql, after: count };
    tracked.columns = tracked.columns.map((column) => ({ ...column, proposedAs: column.name }));
    saveTracked(file, tracked);
  }
  return proposals;
}

/** Whether other nodes can apply a schema change only by dropping the table and its rows. */
export function needsReplacing(file: AppFile, change: LocalChange): boolean {
  const { object } = change.tracked;
  const latest = change.history.at(-1);
  if (latest === undefined || !hasData(object)) return false;
  if (object.sql === null || object.kind === 'virtual') return true;
  const key = keySignature(latest.columns);
  return key !== '' && key !== keySignature(columnsOf(file, change));
}

/**
 * Returns a change's sort rank. Renames come first, for two reasons. A rename rewrites the SQL of
 * dependent objects such as indexes, and another change may reuse the old name.
 */
function rankOf({ tracked: { object, columns }, history }: LocalChange): number {
  const latest = history.at(-1);
  if (latest !== undefined && latest.name !== object.name) return -2;
  const isRenamed = ({ id, name }: SharedColumn): boolean =>
    columns.some((now) => now.id === id && now.name !== name);
  return latest?.columns.some(isRenamed) === true ? -1 : KINDS.indexOf(object.kind);
}

function columnsOf(file: AppFile, { tracked, history }: LocalChange): readonly SharedColumn[] {
  const known = history.at(-1)?.columns ?? [];
  const unclaimed = known.filter(({ id }) => tracked.columns.every((one) => one.id !== id));
  let lastId = history.flatMap(({ columns }) => columns).reduce((a, { id }) => Math.max(a, id), 0);
  return tracked.columns.map(({ id, name, keyPlace, collation, affinity }) => {
    const column = { name, keyPlace, collation, affinity };
    const same =
      known.find((one) => one.id === id) ??
      unclaimed.find(({ name }) => foldName(name) === foldName(column.name));
    if (same !== undefined) return { ...same, ...column };
    const absent = history.length === 0 ? null : absentValue(file, tracked, column.name);
    return { ...column, id: ++lastId, absent: cellToHex(absent) };
  });
}
