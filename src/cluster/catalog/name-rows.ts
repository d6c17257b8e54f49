/**
 * The catalog's table `names`, with a row for each time that a group had a name. Triggers keep it,
 * so no change of the catalog can leave it out. No node holds it in memory.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Change } from './ask.ts';

/** A row of `names`. A group from before the table has no `since`, and no row until it changes. */
export interface NameRow {
  readonly id: number;
  readonly holder: GroupId;
  readonly name: string;
  readonly since: number | null;
  readonly until: number | null;
}

/** SQL for the cluster's time, in Unix milliseconds. */
export const NOW: string = "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)";

/** How many changes of names the table reaches back. It must outlast the databases' histories. */
const KEPT_MAX = 100_000;

/** Creates the table. It needs the tables `databases` and `retired`. */
export const NAMES: readonly Change[] = [
  `CREATE TABLE IF NOT EXISTS names (
     id INTEGER PRIMARY KEY,
     holder INTEGER NOT NULL,
     name TEXT NOT NULL,
     since INTEGER,
     until INTEGER
   ) STRICT`,
  'CREATE INDEX IF NOT EXISTS names_by_holder ON names (holder)',
  'CREATE INDEX IF NOT EXISTS names_by_name ON names (name)',
  'CREATE INDEX IF NOT EXISTS names_ended ON names (id) WHERE until IS NOT NULL',
  `CREATE TRIGGER IF NOT EXISTS on_create AFTER INSERT ON databases WHEN new.name IS NOT NULL BEGIN
     INSERT INTO names(holder, name, since) VALUES (new.id, new.name, ${NOW});
   END`,
  // A successor gets the name at the very time at which its predecessor ends.
  `CREATE TRIGGER IF NOT EXISTS on_name AFTER UPDATE OF name ON databases
   WHEN new.name IS NOT old.name BEGIN
     ${endName('old', NOW)};
     INSERT INTO names(holder, name, since)
     VALUES (new.id, new.name, ifnull((SELECT ended FROM retired WHERE id = old.replaces), ${NOW}));
   END`,
  `CREATE TRIGGER IF NOT EXISTS on_retire AFTER INSERT ON retired BEGIN
     ${endName('new', 'new.ended')};
   END`,
].map((sql) => [sql]);

/** Returns the query for all rows of the groups that have had a name, and of some others. */
export function rowsAbout(name: string | null, groups: readonly GroupId[]): Change {
  const sql = `SELECT * FROM names WHERE holder IN
    (SELECT holder FROM names WHERE name = ?1 UNION SELECT value FROM json_each(?2)) ORDER BY id`;
  return [sql, name, JSON.stringify(groups)];
}

function endName(row: string, timeMs: string): string {
  return `INSERT INTO names(holder, name) SELECT ${row}.id, ${row}.name
     WHERE ${row}.name IS NOT NULL AND NOT EXISTS (SELECT 1 FROM names WHERE holder = ${row}.id);
     UPDATE names SET until = ${timeMs} WHERE holder = ${row}.id AND until IS NULL;
     DELETE FROM names WHERE until IS NOT NULL AND id <= (SELECT max(id) FROM names) - ${KEPT_MAX}`;
}
