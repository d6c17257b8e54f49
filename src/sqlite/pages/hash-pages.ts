import { createHash } from 'node:crypto';

import { pause, type Task } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type BaseFile, PAGE_BYTES } from './base-file.ts';

/** Pages hashed in one turn of the event loop. */
const PAGES_PER_TURN = 64;

/** SHA-256 of all pages in order, 64 hexadecimal digits. */
export function* hashPages(pages: BaseFile, clock: Clock): Task<string> {
  const hash = createHash('sha256');
  const bytes = new Uint8Array(PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++) {
    pages.read(page, bytes, 0);
    hash.update(bytes);
    if (page % PAGES_PER_TURN === 0) yield pause(clock);
  }
  return hash.digest('hex');
}
