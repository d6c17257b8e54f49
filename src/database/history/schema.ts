/** Reads `sqlite_schema` from pages. */

import type { PageFile } from './page-file.ts';
import { recordsIn, SCHEMA_PAGE, textIn } from './table-records.ts';

/** The length and the beginning of each object's SQL, by its type and name: `table city`. */
export type Schema = ReadonlyMap<string, string>;

/** Returns the objects of a database, except SQLite's own. */
export function readSchema(pages: PageFile): Schema {
  const schema = new Map<string, string>();
  for (const [type, name, , , sql] of recordsIn(pages, SCHEMA_PAGE))
    if (!textIn(name).startsWith('sqlite_'))
      schema.set(`${textIn(type)} ${textIn(name)}`, `${sql?.size} ${textIn(sql)}`);
  return schema;
}

/** Describes how two schemas differ: `DROP TABLE city`. */
export function changesOf(before: Schema, after: Schema): string[] {
  const line = (verb: string, key: string): string =>
    `${verb} ${key.replace(/^\w+/, (type) => type.toUpperCase())}`;
  return [
    ...[...before.keys()].flatMap((key) => (after.has(key) ? [] : line('DROP', key))),
    ...[...after].flatMap(([key, sql]) =>
      before.get(key) === sql ? [] : line(before.has(key) ? 'ALTER' : 'CREATE', key),
    ),
  ];
}
