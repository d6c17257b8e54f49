/** `Database.backup`. */

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';

import { backUp, type Progress } from '../driver/backup.ts';
import { callbackOf, firstString, optionsAt, schemaOf } from './arguments.ts';
import { notOpen } from './errors.ts';
import type { State } from './state.ts';

const STEP_PAGES_DEFAULT = 100;
const STEP_PAGES_MAX = 2 ** 31 - 1;

/** Takes a path and options. The first step copies nothing, and only counts the pages. */
export async function backUpTo(state: State, first: unknown, second: unknown): Promise<Progress> {
  const path = firstString(first).trim();
  const options = optionsAt('second', second);
  if (path === '') throw new TypeError('Backup filename cannot be an empty string');
  if (path === ':memory:') throw new TypeError('Invalid backup filename ":memory:"');
  const source = schemaOf(options);
  const report = callbackOf(options, 'progress');
  // The original begins later too, so a callback of a statement may call it.
  await Promise.resolve();
  if (!existsSync(dirname(path)))
    throw new TypeError('Cannot save backup because the directory does not exist');
  state.requireReadable();
  let pages = STEP_PAGES_DEFAULT;
  const onProgress = (progress: Progress): number => {
    const wanted = report?.(progress);
    if (wanted === undefined) return pages;
    if (typeof wanted !== 'number' || Number.isNaN(wanted))
      throw new TypeError('Expected progress callback to return a number or undefined');
    pages = Math.min(Math.max(Math.round(wanted), 0), STEP_PAGES_MAX);
    return pages;
  };
  const plan = { path, source, target: 'main', pages: 0, onProgress, closed: notOpen };
  return backUp(state.link, plan);
}
