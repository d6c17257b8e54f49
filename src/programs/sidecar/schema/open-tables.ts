import { foldName } from '../../../base/pure/text.ts';
import type { AppFile } from '../file/app-file.ts';
import { isSameSql } from '../file/sql-text.ts';
import { Table } from '../rows/table.ts';
import { keyColumns } from './columns.ts';
import { listsMigrations } from './objects.ts';
import type { Revision } from './revision.ts';
import type { Tracked } from './tracked.ts';

/** Returns the tables whose definitions the cluster knows, so that their rows can be sent. */
export function openTables(
  file: AppFile,
  all: readonly Tracked[],
  revisions: readonly Revision[],
): readonly Table[] {
  // A list of applied migrations must not claim a change that the file or the cluster lacks.
  const isStopped = all.some(({ stopped }) => stopped !== null);
  return all.flatMap((one) => {
    if (isStopped && listsMigrations(one.object.name)) return [];
    const revision = revisions[one.revision - 1];
    if (revision === undefined || keyColumns(revision.columns).length === 0) return [];
    // Include dropped tables, so that changes logged before the drop are still sent.
    const isKnown =
      one.object.sql === null
        ? one.columns.map(({ id }) => id).join() === revision.columns.map(({ id }) => id).join()
        : isSameSql(one.object.sql, revision.sql);
    return isKnown ? [new Table(file, one, revision)] : [];
  });
}

/** Returns the slots of the tables whose unique indexes conflict with the cluster's schema. */
export function disputedOf(all: readonly Tracked[]): readonly number[] {
  const names = all
    .filter(
      ({ object, stopped }) => stopped !== null && object.sql?.startsWith('CREATE UNIQUE') === true,
    )
    .map(({ object }) => foldName(object.table));
  if (names.length === 0) return [];
  return all.filter(({ object }) => names.includes(foldName(object.name))).map(({ slot }) => slot);
}
