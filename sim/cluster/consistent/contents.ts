/** What the model keeps of the pages of a database. */

import { crc32 } from 'node:zlib';

import type { BlobRef } from '../../../src/database/blobs/format.ts';
import { liveBlobsIn } from '../../../src/database/blobs/rows.ts';
import {
  integerIn,
  recordsIn,
  rootPageOf,
  textIn,
} from '../../../src/database/history/table-records.ts';
import { type BaseFile, PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../../src/sqlite/pages/first-page.ts';
import { MetadataSql } from '../../../src/volume/past/metadata-sql.ts';

/** The pages of a database. A copy of them in another group has the same content. */
export interface Content {
  /** A checksum of all that a recovery must leave as it is. */
  readonly sum: number;
  /** A checksum of what programs see. A volume's own upkeep has no place in its order. */
  readonly visibleSum: number;
  /** Set for the metadata of a volume whose files have been moved in. */
  readonly folder: FolderContent | null;
}

/** What a state of a volume's metadata needs besides its pages. */
export interface FolderContent {
  readonly tokens: readonly string[];
  /** The SQLite files that are deleted, and may still be open. No program can open them again. */
  readonly unlinked: readonly string[];
  /** The stored log index of each SQLite file, by its token. */
  readonly positions: ReadonlyMap<string, number | null>;
  readonly blobs: readonly BlobRef[];
}

/** The content of a database without pages. */
export const EMPTY: Content = { sum: 0, visibleSum: 0, folder: null };

/** Stands for a database that does not exist. */
export const ABSENT: Content = { sum: -1, visibleSum: -1, folder: null };

/** A load raises the schema version in page 1. */
const SCHEMA_VERSION = { from: 40, to: 44 };

/** These tables name groups and log indexes, so a recovery that goes back rewrites them. */
const REWRITTEN_TABLES = ['position', 'token'];

/** https://www.sqlite.org/fileformat.html#b_tree_pages */
const TABLE_LEAF = 13;
const CELL_COUNT_AT = 3;

const COLUMN = { volumeId: 1, links: 4, token: 11 };

/** Reads all pages. @throws what `pages` throws */
export function contentOf(pages: BaseFile): Content {
  if (pages.pageCount === 0) return EMPTY;
  const volume = rootPageOf(pages, 'volume');
  const inode = rootPageOf(pages, 'inode');
  const entry = rootPageOf(pages, 'entry');
  const all = Array.from({ length: pages.pageCount }, (_, at) => at + 1);
  if (volume === null || inode === null || entry === null) {
    const sum = sumOf(pages, all);
    return { sum, visibleSum: sum, folder: null };
  }
  const rewritten = new Set([1, ...REWRITTEN_TABLES.map((one) => rootPageOf(pages, one))]);
  const kept = all.filter((page) => !rewritten.has(page));
  const tokens: string[] = [];
  const unlinked: string[] = [];
  let visibleSum = sumOf(pages, [entry]);
  for (const row of recordsIn(pages, inode)) {
    const isLinked = integerIn(row[COLUMN.links]) !== 0;
    const token = textIn(row[COLUMN.token]);
    if (token !== '') (isLinked ? tokens : unlinked).push(token);
    if (!isLinked) continue;
    for (const { page, start, end } of row)
      if (end > start) visibleSum = crc32(page.subarray(start, end), visibleSum);
  }
  const id = textIn([...recordsIn(pages, volume)][0]?.[COLUMN.volumeId]);
  const files = { tokens, unlinked, positions: positionsIn(pages) };
  const folder = id === '' ? null : { ...files, blobs: [...liveBlobsIn(pages)] };
  const sum = hasRedoRows(pages) ? sumOfRows(pages) : sumOf(pages, kept);
  return { sum, visibleSum: visibleSum + Number(id !== ''), folder };
}

function positionsIn(pages: BaseFile): Map<string, number | null> {
  const root = rootPageOf(pages, 'position');
  const rows = root === null ? [] : [...recordsIn(pages, root)];
  return new Map(rows.map(([token, index]) => [textIn(token), integerIn(index)]));
}

function hasRedoRows(pages: BaseFile): boolean {
  const root = rootPageOf(pages, 'redo');
  if (root === null) return false;
  const bytes = Buffer.alloc(PAGE_BYTES);
  pages.read(root, bytes, 0);
  return bytes.readUInt16BE(CELL_COUNT_AT) > 0 || bytes[0] !== TABLE_LEAF;
}

/** A recovery also rewrites the groups in the rows of `redo`, which have many pages. */
function sumOfRows(pages: BaseFile): number {
  const view = (page: number): Buffer => {
    const bytes = Buffer.alloc(PAGE_BYTES);
    pages.read(page, bytes, 0);
    return bytes;
  };
  using sql = new MetadataSql({ pageCount: pages.pageCount, view, write: () => {} });
  const tables = [...sql.rows("SELECT name FROM sqlite_schema WHERE type = 'table'")];
  let sum = 0;
  for (const table of tables.filter((one) => !REWRITTEN_TABLES.includes(one)))
    for (const row of sql.select(`SELECT ${table === 'redo' ? 'token, body' : '*'} FROM ${table}`))
      for (const value of Object.values(row))
        sum = crc32(value instanceof Uint8Array ? value : String(value), sum);
  return sum;
}

function sumOf(pages: BaseFile, numbers: readonly number[]): number {
  const bytes = new Uint8Array(PAGE_BYTES);
  let sum = 0;
  for (const page of numbers) {
    pages.read(page, bytes, 0);
    if (page === 1) toPlain(bytes.fill(0, SCHEMA_VERSION.from, SCHEMA_VERSION.to), true);
    sum = crc32(bytes, sum);
  }
  return sum;
}
