/**
 * Rebuilds an earlier state from a node's own disk: copies `main.db`, undoes checkpoints back to
 * the last one before the moment, checks all pages, and replays the entries from there.
 * A moment that another node has recorded takes more steps: a replay up to the end of each segment
 * on the way, and then the undo blocks of that segment.
 *
 * Checkpoints may change `main.db` during the copy. That does no harm: each writes its undo blocks
 * first, and these hold old bytes, so applying them to a page that still has those changes nothing.
 */

import { finished, type Task } from '../../base/disk/task.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { MainFile } from '../../sqlite/pages/main-file.ts';
import { ReadAhead } from '../../sqlite/pages/read-ahead.ts';
import { recover } from '../../sqlite/pages/recovery.ts';
import { StateDirectory } from '../../sqlite/pages/state-directory.ts';
import { StoredPages } from '../../sqlite/pages/stored-pages.ts';
import { decodeEntry } from '../state/entry.ts';
import { stateOf } from '../state/metadata.ts';
import { type Checkpoint, entriesOf, payloadOf, type Point } from './block.ts';
import type { StoredSegment } from './group-history.ts';
import { checkpointsIn, type StoredBlock } from './history-file.ts';
import { isWithin, LATEST, type Moment, momentText, placeOf } from './moment.ts';
import type { Pace } from './pace.ts';
import type { PageFile } from './page-file.ts';
import { coversIndex } from './ranges.ts';
import { checkpointOf, type SavedPages } from './recorder.ts';
import { type Rebuilt, Replay } from './replay.ts';
import { recordedIn, usableSegments } from './segments.ts';
import type { HistoryStore } from './store.ts';

const PAGES_PER_TURN = 128;

/** The history of one group on this node. */
export interface Source {
  readonly store: HistoryStore;
  readonly group: GroupId;
  readonly saved: SavedPages;
  /** The last entry of the database, or null if this node may have missed it. */
  readonly end: Pick<Point, 'index' | 'digest'> | null;
  readonly pace: Pace;
}

/** As much of a `Source` as rebuilds its states. Its blocks may also come from a log. */
export interface StateSource extends Omit<Source, 'store' | 'end'> {
  readonly store: Pick<HistoryStore, 'blocks' | 'entries' | 'segments'>;
  readonly end: Pick<Point, 'index'> | null;
}

/** As much of a `Source` as lists its blocks. */
export interface BlockSource extends Pick<Source, 'group' | 'pace'> {
  readonly store: Pick<HistoryStore, 'blocks'>;
}

/** The way to a state: back to a checkpoint of this node, and from there through segments. */
interface RewindRoute {
  readonly own: Checkpoint;
  /** Each leads to the state `index`. */
  readonly steps: readonly { readonly segment: StoredSegment; readonly index: Index }[];
}

/** Lists the blocks that go beyond the log index `after`, as they were written. */
export async function blocksOf(
  { store, group, pace }: BlockSource,
  after: Index = -1,
): Promise<StoredBlock[]> {
  const blocks: StoredBlock[] = [];
  for (const block of store.blocks(group, after)) {
    blocks.push(block);
    if (pace.isDue) await pace.pause();
  }
  return blocks;
}

/** Returns the checkpoints from which a replay can start, oldest first. */
export async function startsOf(source: StateSource): Promise<Checkpoint[]> {
  const [{ index }, present] = [checkpointOf(source.saved), presentOf(source)];
  const { store, group, pace } = source;
  const blocks = await blocksOf(source);
  const all = [...checkpointsIn(blocks)];
  for (const segment of usableSegments(recordedIn(blocks, index), store.segments(group))) {
    all.push(...checkpointsIn(segment.blocks(-1)));
    if (pace.isDue) await pace.pause();
  }
  const earlier = all.filter((one) => one.index < index).sort((a, b) => a.index - b.index);
  return present === null ? earlier : [...earlier, present];
}

async function routeTo(source: StateSource, start: Checkpoint): Promise<RewindRoute> {
  const direct = { own: start, steps: [] };
  const segments = source.store.segments(source.group);
  if (!coversIndex(segments, start.index)) return direct;
  const present = checkpointOf(source.saved);
  const recorded = recordedIn(await blocksOf(source), present.index);
  const ranges = [{ ...recorded.tail, start: present }, ...recorded.intervals];
  const usable = usableSegments(recorded, segments);
  const steps: RewindRoute['steps'][number][] = [];
  for (let { index } = start; ;) {
    const own = ranges.find((range) => coversIndex([range], index));
    if (own !== undefined) return { own: own.start, steps };
    const segment = usable.find(({ from, to }) => from <= index && index < to);
    if (segment === undefined) return direct;
    steps.unshift({ segment, index });
    index = segment.to;
  }
}

/** Returns the present checkpoint, if a replay can start from it. */
export function presentOf({
  store,
  group,
  saved,
  end,
}: Omit<StateSource, 'pace'>): Checkpoint | null {
  const present = checkpointOf(saved);
  // After a restart, the entries that follow may come after later ones.
  for (const { kind, from, to } of store.blocks(group, present.index))
    if (kind === 'entries' && from.index <= present.index)
      return { ...present, clockMs: present.clockMs || to.clockMs };
  // Entries that change nothing follow a seal, and a checkpoint may include them.
  return end !== null && end.index <= present.index ? present : null;
}

/** Returns the last checkpoint within `moment`. @throws {QuorliteError} `not-kept` */
async function startOf(source: StateSource, moment: Moment): Promise<Checkpoint> {
  const starts = await startsOf(source);
  const start =
    starts.findLast((one) => isWithin(one, moment)) ??
    starts.find((one) => placeOf(one, moment) === 'unknown');
  if (start !== undefined) return start;
  if (starts[0] === undefined)
    throw new QuorliteError(
      'not-kept',
      'its history is missing, or was deleted to free disk space',
    );
  throw new QuorliteError('not-kept', `the history begins at ${momentText(starts[0])}`);
}

/** Makes `pages` the state `start`. @throws {QuorliteError} `corrupt` if they differ from it */
export async function rewind(
  source: StateSource,
  start: Checkpoint,
  pages: PageFile,
): Promise<void> {
  const { saved, pace } = source;
  const inOrder = saved instanceof MainFile ? saved.inOrder(saved) : saved;
  const piece = new Uint8Array(PAGES_PER_TURN * PAGE_BYTES);
  const route = await routeTo(source, start);
  const { pageCount } = route.own;
  for (let first = 1; first <= pageCount; first += PAGES_PER_TURN) {
    const count = Math.min(PAGES_PER_TURN, Math.min(pageCount, saved.pageCount) - first + 1);
    for (let at = 0; at < count; at++) inOrder.read(first + at, piece, at * PAGE_BYTES);
    if (count > 0) pages.fill(first, piece.subarray(0, count * PAGE_BYTES));
    await pace.pause();
  }
  await follow(source, { ...route, start }, pages);
  pages.releaseRoom();
  let sum = 0;
  for (let first = 1; first <= start.pageCount; first += PAGES_PER_TURN) {
    sum = pages.sum(first, Math.min(PAGES_PER_TURN, start.pageCount - first + 1), sum);
    await pace.pause();
  }
  if (sum !== start.sum)
    throw new QuorliteError('corrupt', `the history after ${momentText(start)} is damaged`);
}

/** Applies the undo blocks back to `start`, and returns whether all of them were intact. */
export async function undo(
  source: StateSource,
  start: Checkpoint,
  pages: PageFile,
): Promise<boolean> {
  return follow(source, { ...(await routeTo(source, start)), start }, pages);
}

async function follow(
  source: StateSource,
  { own, steps, start }: RewindRoute & { readonly start: Checkpoint },
  pages: PageFile,
): Promise<boolean> {
  const { pace } = source;
  let reached = own;
  // A segment may end with entries that follow a seal.
  const replayTo = (index: Index): Promise<void> =>
    forward({ ...source, end: null }, new Replay(pages, reached, { ...LATEST, index }));
  let isComplete = await applyUndo(await blocksOf(source, own.index), own, { pages, pace });
  for (const { segment, index } of steps) {
    await replayTo(segment.to);
    const blocks = segment.blocks(-1);
    const next = [...checkpointsIn(blocks)].findLast((one) => one.index <= index);
    if (next === undefined)
      throw new QuorliteError('not-kept', 'that part of the history has just been deleted');
    if (!(await applyUndo(blocks, next, { pages, pace }))) isComplete = false;
    reached = next;
  }
  await replayTo(start.index);
  return isComplete;
}

async function applyUndo(
  all: readonly StoredBlock[],
  start: Checkpoint,
  { pages, pace }: { readonly pages: PageFile; readonly pace: Pace },
): Promise<boolean> {
  const blocks = all.filter(({ kind, from }) => kind === 'undo' && from.index >= start.index);
  let isComplete = true;
  for (const stored of blocks.toReversed()) {
    // A crash can tear the blocks of a checkpoint that never took effect.
    const block = stored.read();
    if (block === null) isComplete = false;
    else pages.change(payloadOf(block), start.pageCount);
    await pace.pause();
  }
  for (const _ of pages.resize(start.pageCount)) if (pace.isDue) await pace.pause();
  return isComplete;
}

/** What `forward` feeds: a `Replay`, or another reader of entries. */
export interface BlockTaker extends Pick<Replay, 'isDone' | 'take'> {
  readonly read: Pick<Point, 'index'>;
  readonly point: Moment;
}

/** Feeds `replay` until it is done. @throws {QuorliteError} `not-kept` at a gap; `corrupt` */
export async function forward(
  { store, group, end, pace }: StateSource,
  replay: BlockTaker,
): Promise<void> {
  const isAtEnd = (): boolean => replay.isDone || replay.read.index >= (end?.index ?? Infinity);
  for (const stored of store.entries(group, replay.read.index)) {
    if (isAtEnd()) return;
    const { index } = replay.read;
    // After a restart, the entries since the last checkpoint are written again.
    const fits = stored.from.index <= index && index < stored.to.index;
    const block = fits ? stored.read() : null;
    if (block !== null) for (const _ of replay.take(block)) if (pace.isDue) await pace.pause();
    if (block !== null || pace.isDue) await pace.pause();
  }
  if (isAtEnd()) return;
  throw new QuorliteError('not-kept', `the history has a gap after ${momentText(replay.point)}`);
}

/** Rebuilds the state at `moment` in `pages`. @throws {QuorliteError} `not-kept`, `corrupt` */
export async function rebuild(
  source: StateSource,
  moment: Moment,
  pages: PageFile,
): Promise<Rebuilt> {
  const start = await startOf(source, moment);
  await rewind(source, start, pages);
  const replay = new Replay(pages, start, moment, stateOf(source.saved.mark).replies);
  await forward(source, replay);
  return replay.result();
}

/** Returns the size of a state, without copying it. `pages` is scratch. @throws as `rebuild` */
export async function pageCountAt(
  source: StateSource,
  index: Index,
  pages: PageFile,
): Promise<number> {
  const moment = { ...LATEST, index };
  const start = await startOf(source, moment);
  pages.blank(start.pageCount);
  await forward(source, new Replay(pages, start, moment));
  return pages.pageCount;
}

/** Returns the last entry of a removed group, if this node has its seal with that `revision`. */
export async function sealOf(source: BlockSource, revision: number): Promise<Source['end']> {
  const blocks = (await blocksOf(source)).filter(({ kind }) => kind === 'entries');
  // After a restart, earlier entries may have been written again behind the seal.
  for (const stored of blocks.sort((a, b) => b.to.index - a.to.index)) {
    const block = stored.read();
    for (const { data } of block === null ? [] : entriesOf(block).toReversed()) {
      const entry = decodeEntry(data);
      if (entry === null || entry === 'newer') return null;
      if ((entry.newHeader?.revision ?? -1) >= revision) return stored.to;
      if (entry.body.length > 0) return null;
    }
  }
  return null;
}

/** Opens what is left of a group that was dropped or replaced. @throws {QuorliteError} */
export async function openRetired(
  store: HistoryStore,
  group: GroupId,
): Promise<SavedPages & Disposable> {
  const { disk, clock, path } = store.options;
  const isSettled = !disk.exists(`${path}/${group}.state.next`);
  const files = new StateDirectory({ disk, clock, path, isSettled }, String(group));
  return await finished(store.opening.pass(() => openSaved(files)));
}

/** Opens a checkpoint for reading. A missing one has no pages. @throws {QuorliteError} */
export function* openSaved(files: StateDirectory): Task<SavedPages & Disposable> {
  const found = yield* recover(files);
  if (found.kind === 'unusable' && files.exists('main.db') && files.exists('main.state'))
    throw new QuorliteError('corrupt', found.reason);
  if (found.kind !== 'found')
    return { mark: null, pageCount: 0, sum: 0, read: () => {}, [Symbol.dispose]: () => {} };
  const [file, { mark, sums }] = [found.main, found.state];
  const pages = new StoredPages(new ReadAhead(file, sums), sums);
  const { pageCount, sum } = sums;
  return {
    mark,
    pageCount,
    sum,
    read: pages.read.bind(pages),
    [Symbol.dispose]: () => file.close(),
  };
}
