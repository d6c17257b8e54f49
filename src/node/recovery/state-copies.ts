/** Keeps rebuilt states in snapshot files until they become databases. */

import { finished } from '../../base/disk/task.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { factsOf, stateOf } from '../../database/state/metadata.ts';
import { runsAfter } from '../../database/state/runs.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { openCopy, readPages } from '../../sqlite/pages/copy.ts';
import type { StatePlace } from '../../sqlite/pages/state-directory.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import { asCorrupt } from './kept-line.ts';

/** Returns the path of the copy of a group's state in a folder. */
export function copyPathIn(folder: string, group: number | string): string {
  return `${folder}/${group}.copy`;
}

/** Durably replaces the file at `place`. The pages must not be used afterwards. */
export async function saveCopy(place: StatePlace, { pages, point }: RebuiltPages): Promise<void> {
  const { index, replies, ancestry = [] } = point;
  if (place.disk.exists(place.path)) place.disk.remove(place.path);
  await pages.publish(place, {
    index,
    ...factsOf({ ...point, header: null, ends: true, runs: runsAfter(ancestry, null) }, replies),
  });
}

/** Reads such a file into new pages. @throws {QuorliteError} `corrupt`, `disk`, `disk-full` */
export async function loadCopy(
  place: StatePlace,
  makePages: (bytes: number) => PageFile,
): Promise<RebuiltPages> {
  const copy = await finished(openCopy(place));
  using _file = { [Symbol.dispose]: () => copy.file.close() };
  using unused = new CleanupStack();
  const { pageCount } = copy.pages;
  const pages = unused.use(makePages(pageCount * PAGE_BYTES));
  await asCorrupt(
    finished(readPages(copy.pages, place.clock, (page, bytes) => pages.fill(page, bytes))),
  );
  pages.pageCount = pageCount;
  const { start, replies } = stateOf(copy.mark);
  unused.move();
  return { pages, point: { ...start, replies, ancestry: start.runs.earlier } };
}
