import { decodeText } from '../base/bytes.ts';
import { PAGE_BYTES } from './base-file.ts';
import type { StateDirectory } from './state-directory.ts';

/** The first table that release 0.1 created in every database. */
const TABLE = '__quorlite_state';

/** Type of an interior b-tree page (https://www.sqlite.org/fileformat.html#b_tree_pages). */
const INTERIOR = 5;
const HEADER_BYTES = 100;
const FIRST_CELL_AT = 12;
/** Depth limit. No valid b-tree is this deep, but a damaged one may contain a cycle. */
const LEVELS_MAX = 20;

/**
 * A database from release 0.1 is recognized by the name of an internal table. Until the first
 * checkpoint, that name appears only in the WAL file. This many bytes at the start of the WAL file
 * are therefore searched too.
 */
const LOG_BYTES = 16 * PAGE_BYTES;

/** Whether `main.db` was written by release 0.1. */
export function isOfOldRelease(directory: StateDirectory): boolean {
  // Descend to the leftmost leaf of the sqlite_schema b-tree, which describes the first table.
  let page = readPart(directory, 'main.db', { at: 0, bytes: PAGE_BYTES });
  let headerAt = HEADER_BYTES;
  for (let level = 0; page[headerAt] === INTERIOR && level < LEVELS_MAX; level++) {
    const view = new DataView(page.buffer);
    const child = view.getUint32(view.getUint16(headerAt + FIRST_CELL_AT) % (PAGE_BYTES - 4));
    page = readPart(directory, 'main.db', { at: (child - 1) * PAGE_BYTES, bytes: PAGE_BYTES });
    headerAt = 0;
  }
  if (decodeText(page).includes(TABLE)) return true;
  if (!directory.exists('main.db-wal')) return false;
  return decodeText(readPart(directory, 'main.db-wal', { at: 0, bytes: LOG_BYTES })).includes(
    TABLE,
  );
}

function readPart(
  directory: StateDirectory,
  name: 'main.db' | 'main.db-wal',
  { at, bytes }: { readonly at: number; readonly bytes: number },
): Uint8Array {
  const file = directory.open(name);
  try {
    const into = new Uint8Array(bytes);
    file.read(into, Math.max(0, at));
    return into;
  } finally {
    file.close();
  }
}
