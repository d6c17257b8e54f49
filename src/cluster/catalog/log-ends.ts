/**
 * The catalog's table `ends`: where the logs of sealed groups end, in a cluster with an archive. A
 * row has no data and no name, and so outlasts an erasure. The cluster can then still show that it
 * has had all that its archive has of the group.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Position } from '../../database/state/runs.ts';
import type { Change } from './ask.ts';
import type { Row } from './records.ts';
import type { CatalogTable } from './table.ts';

/** A row is needed until the archive has the end of its group. Earlier rows are deleted. */
const ENDS_MAX = 10_000;

const TABLE = `CREATE TABLE IF NOT EXISTS ends (
  number INTEGER PRIMARY KEY, id INTEGER NOT NULL UNIQUE, position TEXT NOT NULL) STRICT`;

/** The query for the whole table. */
export const ALL_ENDS = 'SELECT id, position FROM ends';

/** Returns the statements that store the end of a group's log. They can be repeated. */
export function notedEnd(group: GroupId, end: Position): Change[] {
  return [
    [TABLE],
    ['REPLACE INTO ends (id, position) VALUES (?, ?)', BigInt(group), JSON.stringify(end)],
    [`DELETE FROM ends WHERE number <= (SELECT max(number) FROM ends) - ${ENDS_MAX}`],
  ];
}

/** Reads this node's row of a group. Returns null if the group was not sealed, or long ago. */
export async function readEnd(table: CatalogTable, group: GroupId): Promise<Position | null> {
  const rows = await table.select(`${ALL_ENDS} WHERE id = ?`, BigInt(group));
  return endsIn(rows).get(group) ?? null;
}

/** Interprets rows of the table. */
export function endsIn(rows: readonly Row[]): Map<GroupId, Position> {
  return new Map(
    rows.map(({ id, position }) => [Number(id), JSON.parse(String(position)) as Position]),
  );
}
