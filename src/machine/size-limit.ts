import { PAGE_BYTES } from '../pages/base-file.ts';

/** The maximum number of pages that SQLite supports in a database. */
const PAGES_MAX = 4_294_967_294;

/** Returns the PRAGMA that limits the database size to `maxBytes`; 0 means no limit. */
export function sizeLimit(maxBytes: number): string {
  const pages = maxBytes === 0 ? PAGES_MAX : Math.floor(maxBytes / PAGE_BYTES);
  return `PRAGMA max_page_count = ${Math.min(pages, PAGES_MAX)};`;
}
