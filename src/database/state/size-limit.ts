import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { PAGES_MAX } from '../../sqlite/pages/page-index.ts';

/** The size of the largest database, 64 GiB. The page index has no room for more pages. */
export const DATABASE_BYTES_MAX: number = PAGES_MAX * PAGE_BYTES;

/** Returns the size limit of a database whose setting is `maxBytes`; 0 means the largest size. */
export function bytesAllowed(maxBytes: number): number {
  return maxBytes === 0 ? DATABASE_BYTES_MAX : Math.min(maxBytes, DATABASE_BYTES_MAX);
}

/** Returns the PRAGMA that limits a database to `bytesAllowed(maxBytes)`. */
export function sizeLimit(maxBytes: number): string {
  return `PRAGMA max_page_count = ${Math.floor(bytesAllowed(maxBytes) / PAGE_BYTES)};`;
}
