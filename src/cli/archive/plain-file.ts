import { randomUUID } from 'node:crypto';
import { chmodSync } from 'node:fs';
import { open } from 'node:fs/promises';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import { putInPlace } from '../../base/system/save-file.ts';
import { PageFile } from '../../database/history/page-file.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';

/** Returns empty pages beside `file`, which only their owner can read. */
export function pagesBeside(file: string): PageFile {
  const pages = new PageFile(new NodeDisk(), `${file}.${randomUUID()}.tmp`);
  chmodSync(pages.path, 0o600);
  return pages;
}

/** Makes an ordinary SQLite file of a result of `pagesBeside`. */
export async function saveAsPlainFile(pages: PageFile, file: string): Promise<void> {
  await using handle = await open(pages.path, 'r+');
  pages.flush();
  const first = Buffer.from(pages.view(1));
  toPlain(first, false);
  pages.fill(1, first);
  await handle.truncate(pages.pageCount * PAGE_BYTES);
  await handle.sync();
  await putInPlace(pages.path, file);
}
