import { randomUUID } from 'node:crypto';
import { closeSync, constants, fchmodSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import { putInPlace } from '../../base/system/save-file.ts';
import { PageFile } from '../../database/history/page-file.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';

/** The folder's owner can replace the temporary file by a link. */
const REOPEN = constants.O_RDWR | constants.O_NOFOLLOW;

/** Returns empty pages beside `file`, which only their owner can read. */
export function pagesBeside(file: string): PageFile {
  const pages = new PageFile(new NodeDisk(), `${file}.${randomUUID()}.tmp`);
  const descriptor = openSync(pages.path, REOPEN);
  try {
    fchmodSync(descriptor, 0o600);
  } finally {
    closeSync(descriptor);
  }
  return pages;
}

/** Makes an ordinary SQLite file of a result of `pagesBeside`. */
export async function saveAsPlainFile(pages: PageFile, file: string): Promise<void> {
  await using handle = await open(pages.path, REOPEN);
  pages.flush();
  const first = Buffer.from(pages.view(1));
  toPlain(first, false);
  pages.fill(1, first);
  await handle.truncate(pages.pageCount * PAGE_BYTES);
  await handle.sync();
  await putInPlace(pages.path, file);
}
