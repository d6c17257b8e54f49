import { keepDuring } from '../driver/abandoned.ts';
import { backUp, type Progress } from '../driver/backup.ts';
import { callable, integer, mustBe, option, optionsOf, pathOf, text } from './arguments.ts';
import { isDatabase, openStateOf } from './database.ts';
import { notOpen, outOfRange } from './errors.ts';

const STEP_PAGES_DEFAULT = 100;

/** See `Backup` in types.ts. It throws at once for a wrong argument. */
export function backup(database: unknown, target: unknown, given: unknown = {}): Promise<number> {
  if (!isDatabase(database)) throw mustBe('sourceDb', 'an object');
  const state = openStateOf(database);
  const path = pathOf(target);
  const options = optionsOf(given);
  const pages = option(options, 'rate', integer) ?? STEP_PAGES_DEFAULT;
  if (pages <= 0) throw outOfRange(mustBe('options.rate', 'a positive integer').message);
  const schemas = {
    source: option(options, 'source', text) ?? 'main',
    target: option(options, 'target', text) ?? 'main',
  };
  const report = option(options, 'progress', callable);
  const onProgress = (progress: Progress): number => {
    report?.(progress);
    return pages;
  };
  state.requireOpen();
  const copy = backUp(state.link, { path, ...schemas, pages, onProgress, closed: notOpen });
  return keepDuring(database, copy).then(({ totalPages }) => totalPages);
}
