/** The bytes that a commit changes in a database, apart from any log. */

import { checksum } from '../../base/disk/crc.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader, isBody } from '../../sqlite/pages/body.ts';
import { pageCountIn } from '../../sqlite/pages/first-page.ts';
import { borrowComparer } from '../../sqlite/pages/page-comparer.ts';
import { HEADER_BYTES } from '../core/sqlite-format.ts';
import { type NumberedPage, pagesOfPart } from './page-parts.ts';

/** A commit, and the state that it is for. */
export interface PageChanges {
  /** The checksum of the old size, and of the old content of the changed pages. */
  readonly oldSum: number;
  /** The size afterwards. */
  readonly pageCount: number;
  /** The changed ranges, as in the body of a log entry. */
  readonly body: Uint8Array;
}

/** Compares pages in the form of `PagePart.pages` with a database. @throws what `old` throws */
export function changesOf(part: Uint8Array, old: BaseFile): PageChanges {
  const comparer = borrowComparer();
  const { oldPage, newPage, body } = comparer;
  let { pageCount } = old;
  let oldSum = old.pageCount;
  for (const [page, content] of pagesOfPart(part)) {
    const isNew = page > old.pageCount;
    newPage.set(content);
    if (!isNew) old.read(page, oldPage, 0);
    if (page === 1) pageCount = pageCountIn(newPage);
    const isChanged = comparer.add(page, isNew);
    if (isChanged && !isNew) oldSum = sumWith([page, oldPage], oldSum);
  }
  return { oldSum, pageCount, body: body.take() };
}

/**
 * Returns the changed pages, in order. Returns null if `database` is not in the state that the
 * changes are for, usually because it has them already.
 *
 * @throws {QuorliteError} `corrupt`, and what `database` throws
 */
export function pagesAfter(changes: PageChanges, database: BaseFile): NumberedPage[] | null {
  if (!isBody(changes.body, Infinity))
    throw new QuorliteError('corrupt', 'the changes of a joint batch are malformed');
  const pages: NumberedPage[] = [];
  const reader = new BodyReader(changes.body);
  let oldSum = database.pageCount;
  while (reader.next()) {
    const { page, isNew } = reader;
    if (isNew !== page > database.pageCount) return null;
    const content = Buffer.alloc(PAGE_BYTES);
    if (!isNew) {
      database.read(page, content, 0);
      oldSum = sumWith([page, content], oldSum);
    }
    reader.apply(content, 0);
    pages.push([page, content]);
  }
  return oldSum === changes.oldSum ? pages : null;
}

/** Leaves out SQLite's header, which differs between the copies of a state. */
function sumWith([page, content]: NumberedPage, sum: number): number {
  return checksum(page === 1 ? content.subarray(HEADER_BYTES) : content, sum);
}
