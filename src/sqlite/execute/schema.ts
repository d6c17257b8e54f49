import { BUILT_IN } from '../../base/pure/built-in.ts';
import { decodeText } from '../../base/pure/bytes.ts';
import type { Connection } from '../wasm/connection.ts';
import type { Schema } from './table-guard.ts';

/** Selects four lists of names: tables, views, triggers, and shadow tables. */
const NAMES = `
  SELECT json_array(
    json_group_array(lower(name)) FILTER (WHERE type = 'table'),
    json_group_array(lower(name)) FILTER (WHERE type = 'view'),
    json_group_array(lower(name)) FILTER (WHERE type = 'trigger'),
    json((SELECT json_group_array(lower(name)) FROM ${BUILT_IN}.pragma_table_list
          WHERE schema = 'main' AND type = 'shadow')))
  FROM sqlite_schema`;

/**
 * Runs the internal query `sql`, and returns the first column of its first row as text. Returns an
 * empty string if the value is NULL or there is no row.
 */
export function textFrom(connection: Connection, sql: string): string {
  const { statement } = connection.prepare(sql);
  if (statement === null) return '';
  try {
    if (!statement.step()) return '';
    statement.locate(0);
    const { bytes, length, start } = statement;
    return decodeText(bytes.subarray(start, start + length));
  } finally {
    statement.finalize();
  }
}

/** Returns the names of the objects in the database of `connection`. */
export function schemaOf(connection: Connection): Schema {
  const lists = JSON.parse(textFrom(connection, NAMES)) as readonly (readonly string[])[];
  const [tables, views, triggers, shadows] = lists.map((names) => new Set(names));
  const none = new Set<string>();
  return {
    tables: tables ?? none,
    views: views ?? none,
    triggers: triggers ?? none,
    shadows: shadows ?? none,
  };
}
