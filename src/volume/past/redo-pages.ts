/** Completes a joint batch in a copy of a SQLite file; see `tables/redo.ts`. */

import type { PageFile } from '../../database/history/page-file.ts';
import type { BaseFile } from '../../sqlite/pages/base-file.ts';
import { PAGE_BYTES } from '../core/protocol.ts';
import { type PageChanges, pagesAfter } from '../tables/page-changes.ts';
import { ALL_REDO, HAS_REDO, type Redo, redoOf } from '../tables/redo.ts';
import { type MetadataPages, MetadataSql } from './metadata-sql.ts';

/** The pages of a database that cannot be written. */
export interface PageReader {
  readonly pageCount: number;
  readonly read: (first: number, count: number) => Uint8Array;
}

/** Returns the rows of a state of the metadata. */
export function redoIn(metadata: MetadataPages): Redo[] {
  using sql = new MetadataSql(metadata);
  return sql.run(HAS_REDO) === null ? [] : sql.select(ALL_REDO).map(redoOf);
}

/** Makes the changes in a rebuilt state, if that lacks them. @throws {QuorliteError} */
export function applyRedo(pages: PageFile, changes: PageChanges): void {
  const changed = pagesAfter(changes, pages);
  if (changed === null) return;
  for (const [page, content] of changed) pages.write(page, content);
  pages.pageCount = changes.pageCount;
}

/** Like `applyRedo`, and leaves `database` unchanged. @throws what `database` throws */
export function withRedo(database: PageReader, changes: PageChanges): PageReader {
  const old: BaseFile = {
    pageCount: database.pageCount,
    read: (page, into, at) => into.set(database.read(page, 1), at),
  };
  const after = pagesAfter(changes, old);
  if (after === null) return database;
  const changed = new Map(after);
  const read = (first: number, count: number): Uint8Array => {
    const bytes = new Uint8Array(count * PAGE_BYTES);
    const oldCount = Math.min(count, database.pageCount + 1 - first);
    if (oldCount > 0) bytes.set(database.read(first, oldCount));
    for (let at = 0; at < count; at++) {
      const content = changed.get(first + at);
      if (content !== undefined) bytes.set(content, at * PAGE_BYTES);
    }
    return bytes;
  };
  return { pageCount: changes.pageCount, read };
}
