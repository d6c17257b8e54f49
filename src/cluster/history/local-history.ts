import { accountOf } from '../../base/disk/account.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { waitUntil } from '../../base/pure/polling.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import type { Moment } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { PageFile } from '../../database/history/page-file.ts';
import {
  openRetired,
  presentOf,
  rebuild,
  sealOf,
  type Source,
} from '../../database/history/past.ts';
import type { Rebuilt } from '../../database/history/replay.ts';
import { moved } from '../../database/state/failure.ts';
import { DamagedPage, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';

/**
 * Calls `use` with this node's history of a group, which includes all acknowledged writes unless
 * its `end` is null. Reading it fails once `signal` is aborted.
 */
export async function withSource<T>(
  parts: Parts & { readonly signal?: AbortSignal },
  { id: group, endedMs, header, placement }: DatabaseRecord,
  use: (source: Source) => Promise<T>,
): Promise<T> {
  const { node } = parts;
  const [store, held] = [node.history, node.held.get(group)];
  const own = { store, group, pace: new Pace(parts.clock, parts.signal ?? null) };
  try {
    await store.learn(group, own.pace);
    if (endedMs !== null || (held === undefined && placement !== null)) {
      await whenRemoved(parts, group);
      using saved = await openRetired(store, group);
      const end = endedMs === null ? null : await sealOf(own, header.revision);
      return await use({ ...own, saved, end });
    }
    if (held === undefined) throw moved();
    return await held.use(async (database) => {
      // The database may be on its way to or from this node.
      const isCurrent = placement === null || database.isVoter;
      if (isCurrent) await database.caughtUp(STEP_MS);
      const recorder = node.machines.get(group)?.recorder ?? null;
      if (recorder === null) throw moved();
      recorder.flush();
      return use({ ...own, saved: recorder.main, end: isCurrent ? recorder.last : null });
    });
  } catch (error) {
    const isElsewhere = (parts.agent.catalog.databases.get(group)?.placement ?? null) !== null;
    // The files have moved under the reader.
    if (isElsewhere && node.held.get(group) !== held)
      throw new QuorliteError('no-data', 'the database is moving');
    if (held?.isRemoved === true) throw moved();
    throw error instanceof DamagedPage ? new QuorliteError('corrupt', error.message) : error;
  }
}

/** Writes a checkpoint of a group, unless it sleeps or is removed. */
export async function checkpoint({ node, clock, agent }: Parts, group: GroupId): Promise<void> {
  const machine = node.machines.get(group);
  if (machine === undefined || !node.held.has(group)) return;
  let isDone = false;
  machine.persist(() => (isDone = true));
  // A machine that is closed meanwhile never answers.
  const isOver = (): boolean =>
    isDone || agent.isStopped || !node.held.has(group) || node.machines.get(group) !== machine;
  await new Promise((resolve) =>
    waitUntil({ clock, everyMs: 20, deadline: Infinity }, isOver, resolve),
  );
}

/** Waits until a group that has left the catalog is closed, and its files have moved. */
export async function whenRemoved({ node, clock }: Parts, group: GroupId): Promise<void> {
  const { disk, storage } = node.opened;
  const isGone = (): boolean => !disk.exists(`${storage.directory.path}/databases/${group}`);
  const polling = { clock, everyMs: 20, deadline: clock.now() + STEP_MS };
  if (!(await new Promise((resolve) => waitUntil(polling, isGone, resolve)))) throw moved();
}

/** Returns the time from which this node has a lineage without a break. It wakes no database. */
export function sinceMsOf({ node }: Parts, lineage: readonly DatabaseRecord[]): number | null {
  const store = node.history;
  let sinceMs: number | null = null;
  for (const { id: group, begins } of lineage.toReversed()) {
    let own = store.oldest(group);
    const recorder = node.machines.get(group)?.recorder ?? null;
    if (own === null && recorder !== null) {
      recorder.flush();
      own = presentOf({ store, group, saved: recorder.main, end: recorder.last });
    }
    if (own === null || own.clockMs === 0) break;
    sinceMs = Math.min(own.clockMs, sinceMs ?? Infinity);
    if (own.index > begins) break;
  }
  return sinceMs;
}

/** Rebuilds a state in a temporary file, of which the caller must dispose. */
export async function rebuildIn(
  parts: Parts,
  source: Source,
  moment: Moment,
): Promise<{ pages: PageFile; point: Rebuilt }> {
  const pages = makePages(parts, source.saved.pageCount * PAGE_BYTES);
  pages.makeExpendable(source.store.rebuilt);
  try {
    return { pages, point: await rebuild(source, moment, pages) };
  } catch (error) {
    pages[Symbol.dispose]();
    throw error;
  }
}

/** Creates a temporary file for `bytes` of pages. @throws {QuorliteError} `disk-full` */
export function makePages({ node }: Pick<Parts, 'node'>, bytes: number): PageFile {
  const { disk, directory } = node.uploads;
  const room = accountOf(disk).reserve(directory, bytes, 'copy');
  return new PageFile(disk, newPathIn(node.uploads), room);
}

/** Like `makePages`, for pages that are borrowed. It works on a full disk too. */
export function makeSparsePages({ node }: Pick<Parts, 'node'>): PageFile {
  return new PageFile(node.uploads.disk, newPathIn(node.uploads));
}

function newPathIn({ directory, random }: Parts['node']['uploads']): string {
  return `${directory}/upload-${hexadecimal(random, 16)}-past.tmp`;
}
