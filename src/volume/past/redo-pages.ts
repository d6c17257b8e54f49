/** Lays the pages of a joint batch over a copy of a SQLite file; see `tables/redo.ts`. */

import type { PageFile } from '../../database/history/page-file.ts';
import { copyCounters, pageCountIn, toPlain } from '../../sqlite/pages/first-page.ts';
import { PAGE_BYTES } from '../core/protocol.ts';
import { type NumberedPage, pagesOfPart } from '../tables/page-parts.ts';
import { ALL_REDO, HAS_REDO, type Redo, redoOf } from '../tables/redo.ts';
import { type MetadataPages, MetadataSql } from './metadata-sql.ts';

/** The pages of a database that cannot be written. */
interface PageReader {
  readonly pageCount: number;
  readonly read: (first: number, count: number) => Uint8Array;
}

/** Returns the rows of a state of the metadata. */
export function redoIn(metadata: MetadataPages): Redo[] {
  using sql = new MetadataSql(metadata);
  return sql.run(HAS_REDO) === null ? [] : sql.select(ALL_REDO).map(redoOf);
}

/** Returns the size of a database after the pages `redo`, or null if they leave it as it is. */
export function pageCountAfter(redo: Uint8Array): number | null {
  const first = new Map(pagesOfPart(redo)).get(1);
  return first === undefined ? null : pageCountIn(first);
}

/** Changes a rebuilt state as a commit of `redo` would. */
export function applyRedo(pages: PageFile, redo: Uint8Array): void {
  for (const given of pagesOfPart(redo)) pages.write(given[0], asStored(given, pages.view(1)));
  pages.pageCount = pageCountAfter(redo) ?? pages.pageCount;
}

/** Like `applyRedo`, and leaves `database` unchanged. */
export function withRedo(database: PageReader, redo: Uint8Array): PageReader {
  const changed = new Map(pagesOfPart(redo));
  const read = (first: number, count: number): Uint8Array => {
    const bytes = new Uint8Array(count * PAGE_BYTES);
    const oldCount = Math.min(count, database.pageCount + 1 - first);
    if (oldCount > 0) bytes.set(database.read(first, oldCount));
    for (let at = 0; at < count; at++) {
      const content = changed.get(first + at);
      if (content !== undefined) bytes.set(asStored([first + at, content], bytes), at * PAGE_BYTES);
    }
    return bytes;
  };
  return { pageCount: pageCountAfter(redo) ?? database.pageCount, read };
}

/** A database keeps its own journal mode and change counter, as it does in a commit. */
function asStored([page, content]: NumberedPage, oldFirstPage: Uint8Array): Uint8Array {
  if (page !== 1) return content;
  const first = new Uint8Array(content);
  toPlain(first, false);
  copyCounters(oldFirstPage, first);
  return first;
}
