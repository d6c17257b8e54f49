import { BUILT_IN } from '../../base/pure/built-in.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { literal } from '../text/names.ts';
import type { Connection } from '../wasm/connection.ts';
import { textFrom } from './schema.ts';

/**
 * Counts the rows that violate each foreign key from or to the table `name`. The keys of the map
 * look like `child(a) to parent`. It is empty if foreign keys are off. The authorizer must be off.
 */
export function countViolations(connection: Connection, name: string): Map<string, number> {
  if (textFrom(connection, 'PRAGMA foreign_keys') === '0') return new Map();
  const related = `SELECT json_group_array(DISTINCT s.name)
    FROM main.sqlite_schema AS s, ${BUILT_IN}.pragma_foreign_key_list(s.name, 'main') AS k
    WHERE s.type = 'table' AND ${literal(name)} COLLATE NOCASE IN (s.name, k."table")`;
  const children = JSON.parse(textFrom(connection, related)) as string[];
  return new Map(children.flatMap((child) => violationsIn(connection, child)));
}

function violationsIn(connection: Connection, child: string): [key: string, count: number][] {
  const of = (pragma: string): string => `${BUILT_IN}.pragma_${pragma}(${literal(child)}, 'main')`;
  const counted = `SELECT json_group_array(json_array(lower(key), ifnull(count, 0)))
    FROM (SELECT id, format('%s(%s) to %s', ${literal(child)}, group_concat("from"), "table") AS key
      FROM ${of('foreign_key_list')} GROUP BY id)
    LEFT JOIN (SELECT fkid, count(*) AS count FROM ${of('foreign_key_check')} GROUP BY fkid)
    ON fkid = id`;
  try {
    return JSON.parse(textFrom(connection, counted)) as [string, number][];
  } catch (error) {
    // drizzle-kit drops all indexes before it alters a column, also those that foreign keys need.
    if (messageOf(error).startsWith('foreign key mismatch')) return [];
    throw error;
  }
}
