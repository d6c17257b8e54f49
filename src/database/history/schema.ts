/** Reads `sqlite_schema` from pages; see https://www.sqlite.org/fileformat.html#b_tree_pages. */

import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { PageFile } from './page-file.ts';

const FILE_HEADER_BYTES = 100;
const INTERIOR = 5;

/** A row that is larger continues on other pages, and its own page has at least `LOCAL_MIN`. */
const LOCAL_MAX = PAGE_BYTES - 35;
const LOCAL_MIN = Math.floor(((PAGE_BYTES - 12) * 32) / 255) - 23;

/** SQLite's own limit for the depth of a tree. */
const DEPTH_MAX = 20;

/** The size of each serial type that is not a text or a blob. */
const SIZES = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0];

/** The length and the beginning of each object's SQL, by its type and name: `table city`. */
export type Schema = ReadonlyMap<string, string>;

/** Returns the objects of a database, except SQLite's own. */
export function readSchema(pages: PageFile): Schema {
  const schema = new Map<string, string>();
  const walk = (number: number, depth: number): void => {
    const page = Buffer.from(pages.view(number));
    const start = number === 1 ? FILE_HEADER_BYTES : 0;
    const isInterior = page[start] === INTERIOR && depth < DEPTH_MAX;
    for (let cell = 0; cell < page.readUInt16BE(start + 3); cell++) {
      const at = page.readUInt16BE(start + (isInterior ? 12 : 8) + 2 * cell);
      if (isInterior) walk(page.readUInt32BE(at), depth + 1);
      else addRow(schema, page, at);
    }
    if (isInterior) walk(page.readUInt32BE(start + 8), depth + 1);
  };
  if (pages.pageCount > 0) walk(1, 0);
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

function addRow(schema: Map<string, string>, page: Buffer, start: number): void {
  let at = start;
  const varint = (): number => {
    let value = 0;
    for (let byte = 128; byte >= 128; value = value * 128 + (byte & 127)) byte = page[at++] ?? 0;
    return value;
  };
  const bytes = varint();
  varint();
  const end = at + (bytes > LOCAL_MAX ? LOCAL_MIN : bytes);
  let position = at + varint();
  const [type, name = '', , , sql] = Array.from({ length: 5 }, () => {
    const serial = varint();
    const size = SIZES[serial] ?? Math.floor((serial - 12) / 2);
    position += size;
    return { size, text: page.toString('utf8', position - size, Math.min(position, end)) };
  }).map(({ size, text }, column) => (column === 4 ? `${size} ${text}` : text));
  if (!name.startsWith('sqlite_')) schema.set(`${type} ${name}`, sql ?? '');
}
