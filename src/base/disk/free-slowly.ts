import fs from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

/**
 * Bytes freed per step. On a file system mounted with `discard`, freeing blocks delays syncs of
 * other files, by about 0.3 s for 1 GB.
 */
const STEP_BYTES = 16_777_216;
const PAUSE_MS = 10;

const truncate = promisify(fs.ftruncate);
const close = promisify(fs.close);

/** The end of a promise chain that frees the queued files one at a time. */
let last: Promise<void> = Promise.resolve();

/**
 * Truncates a large unlinked file in steps in the background, then closes it. If the process exits
 * first, the operating system frees the rest.
 */
export function freeSlowly(descriptor: number, bytes: number): void {
  last = last
    .then(() => free(descriptor, bytes))
    .catch(() => {
      // Safe to ignore: the file is already unlinked.
    });
}

async function free(descriptor: number, bytes: number): Promise<void> {
  try {
    for (let left = bytes - STEP_BYTES; left > 0; left -= STEP_BYTES) {
      await truncate(descriptor, left);
      await setTimeout(PAUSE_MS, undefined, { ref: false });
    }
    await truncate(descriptor, 0);
  } finally {
    await close(descriptor);
  }
}
