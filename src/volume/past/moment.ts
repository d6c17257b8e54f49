/**
 * Finds the states that all databases of a volume had at one moment, in a node's history or in an
 * archive. A state of the metadata database names the others and their positions. The labelled
 * commits after those are added up to the time, as far as they are complete (`cut.ts`). So stamps
 * decide only which moment it is, and never whether it is one.
 */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import type { Holder } from '../../cluster/history/timeline.ts';
import { doubtfulTime, type Moment, placeTime } from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import type { Rebuilt } from '../../database/history/replay.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import type { BlobReader } from '../tables/extent-contents.ts';
import { findRedo, type Redo } from '../tables/redo.ts';
import type { VolumePath } from '../tables/volume-path.ts';
import type { MetadataMoment } from './asked-moment.ts';
import { type Cut, latestCut, type Scanned, type ScannedFile } from './cut.ts';
import type { LabelledCommit, ScanBounds } from './label-scan.ts';
import { filesIn, type MetadataFile } from './metadata-files.ts';
import { applyRedo, redoIn } from './redo-pages.ts';

/** A group that is or was a database of a volume. */
export interface PastGroup extends Pick<Holder, 'name' | 'namedMs' | 'endedMs' | 'begins'> {
  readonly settings: Pick<DatabaseSettings, 'volume' | 'volumeLoad'>;
}

/** A state in a temporary file, of which its receiver must dispose. */
export interface RebuiltPages {
  readonly pages: PageFile;
  readonly point: Rebuilt;
}

/** Where the earlier states of SQLite files are kept. A missing one is `not-kept`. */
export interface PastFiles<G extends PastGroup> {
  readonly groups: readonly G[];
  readonly blobs: BlobReader;
  scan(group: G, position: Index, bounds: ScanBounds): Promise<Scanned>;
  rebuild(group: G, index: Index): Promise<RebuiltPages>;
}

/** The state of a SQLite file. */
export interface FileState<G> {
  readonly group: G;
  readonly index: Index;
  /** Set if `index` is that of a commit after the file's stored position. */
  readonly isCommit?: true;
  /** The part of a joint batch that the moment has, and that the state at `index` may lack. */
  readonly redo?: Redo;
}

/** A volume at one moment. Disposing it deletes the metadata's pages. */
export interface VolumeMoment<G> extends Disposable {
  /** The latest stamp of what it includes. */
  readonly clockMs: number;
  readonly metadata: RebuiltPages & { readonly group: G };
  /** The part of the volume that was asked for. `files` has only the SQLite files in it. */
  readonly only: VolumePath;
  /** Why the moment may be earlier than the one that was asked for, or null. */
  readonly lack: string | null;
  readonly files: ReadonlyMap<DatabaseToken, FileState<G>>;
  readonly blobs: BlobReader;
  rebuild(file: FileState<G>): Promise<RebuiltPages>;
}

/** What is looked for. */
export interface MomentGoal {
  readonly moment: MetadataMoment;
  readonly only: VolumePath;
  /**
   * Up to when an operator's loads count although the metadata has no position in them yet. With
   * null, none does.
   */
  readonly loadedBy: Moment | null;
  /** Whether the moment leaves out a SQLite file whose history is damaged, instead of failing. */
  readonly omitsDamaged?: boolean;
}

type FilesGoal = Omit<MomentGoal, 'only'> & { readonly files: readonly MetadataFile[] };

/** A state of the metadata names a state of a SQLite file that is not kept. */
export class MissingState extends QuorliteError {
  readonly token: DatabaseToken;
  readonly position: Index;
  /** Whether the missing state is that of a later load, and not that at the position. */
  readonly isOfLoad: boolean;

  constructor(file: PastFile<PastGroup>) {
    const { token, name, position, lack } = file;
    super('not-kept', about(name, lack ?? 'a part of its commits is missing'));
    this.token = token;
    this.position = position;
    this.isOfLoad = isLoad(file);
  }
}

/** A SQLite file, and what is kept of it. */
interface PastFile<G> extends MetadataFile, Scanned {
  readonly position: Index;
  readonly group: G | undefined;
}

/**
 * Completes a state of the metadata, and takes over its pages.
 *
 * @throws {QuorliteError} `not-kept`, `corrupt`, `invalid-request`, `wrong-version`
 */
export async function findMoment<G extends PastGroup>(
  metadata: VolumeMoment<G>['metadata'],
  past: PastFiles<G>,
  goal: MomentGoal,
): Promise<VolumeMoment<G>> {
  const dispose = (): void => metadata.pages[Symbol.dispose]();
  try {
    const files = filesIn(metadata.pages, goal.only);
    if (files === null) throw new NotMovedIn();
    return {
      ...(await findFiles(metadata, past, { ...goal, files })),
      metadata,
      only: goal.only,
      blobs: past.blobs,
      rebuild: (file) => rebuildFile(past, file),
      [Symbol.dispose]: dispose,
    };
  } catch (error) {
    dispose();
    throw error;
  }
}

/** Finds the states of the wanted files of a metadata database. @throws as `findMoment` */
export async function findFiles<G extends PastGroup>(
  metadata: VolumeMoment<G>['metadata'],
  past: PastFiles<G>,
  goal: FilesGoal,
): Promise<Pick<VolumeMoment<G>, 'clockMs' | 'lack' | 'files'>> {
  const scanned = await scanFiles(metadata, past, goal);
  const wanted = scanned.filter(({ isWanted }) => isWanted);
  const cut = latestCut(scanned);
  if (cut === null) {
    const missing = wanted.find(({ index }) => index === null);
    throw new MissingState(must(missing, () => 'All positions are kept, and no cut is'));
  }
  // A load follows all commits, so it makes no moment with only some of them.
  const load = wanted.find(isLoad);
  if (load !== undefined && cut.omitted.some(({ file, isBeyond }) => file.isWanted && !isBeyond))
    throw new MissingState({ ...load, lack: 'a commit before its load is missing' });
  checkCertain(cut, metadata.point.index);
  const indexes = new Map(cut.included.map(({ file, index }) => [file, index]));
  const batch = redoIn(metadata.pages);
  const stateOf = (file: PastFile<G>): FileState<G> => {
    const group = must(file.group, () => `${file.name} has no group`);
    const index = must(indexes.get(file) ?? file.index, () => `${file.name} has no state`);
    if (indexes.has(file)) return { group, index, isCommit: true };
    const redo = findRedo(batch, file.token, { metadata: metadata.group, file: group });
    return { group, index, ...(redo !== null && { redo }) };
  };
  return {
    clockMs: cut.included.reduce((ms, one) => Math.max(ms, one.clockMs), metadata.point.clockMs),
    lack: lackOf(wanted, cut, goal.moment),
    files: new Map(wanted.map((file) => [file.token, stateOf(file)])),
  };
}

/** Rebuilds the state of a SQLite file. @throws as `PastFiles.rebuild` */
export async function rebuildFile<G extends PastGroup>(
  past: PastFiles<G>,
  { group, index, redo }: FileState<G>,
): Promise<RebuiltPages> {
  const rebuilt = await past.rebuild(group, index);
  using unused = new CleanupStack();
  unused.use(rebuilt.pages);
  if (redo !== undefined) applyRedo(rebuilt.pages, redo);
  unused.move();
  return rebuilt;
}

/** @throws {QuorliteError} `invalid-request` if the time may also stand for an earlier cut */
export function checkCertain({ included }: Cut<ScannedFile>, metadataIndex: Index): void {
  const certain = included.findLastIndex(({ isDoubtful }) => isDoubtful !== true) + 1;
  const doubtful = included.slice(certain).filter(({ file }) => file.isWanted);
  const [first] = doubtful;
  const last = doubtful.at(-1);
  if (first === undefined || last === undefined) return;
  throw doubtfulTime(`${metadataIndex}.${first.number}`, `${metadataIndex}.${last.number + 1}`);
}

async function scanFiles<G extends PastGroup>(
  metadata: VolumeMoment<G>['metadata'],
  past: PastFiles<G>,
  { moment, files, loadedBy, omitsDamaged }: FilesGoal,
): Promise<PastFile<G>[]> {
  const groups = Map.groupBy(past.groups, ({ settings }) => settings.volume);
  const bounds = { metadataIndex: metadata.point.index, moment };
  // The other files' commits only help to put those of several wanted files in order.
  const scansAll = files.filter(({ isWanted }) => isWanted).length > 1;
  const isLoaded = (group: G): boolean =>
    loadedBy !== null && wasLoaded(group, metadata.group, loadedBy);
  const groupsOf = (token: DatabaseToken): G[] =>
    (groups.get(`${metadata.group.settings.volume}/${token}`) ?? []).toSorted(
      (a, b) => a.begins - b.begins,
    );
  const scanned: PastFile<G>[] = [];
  for (const file of files) {
    const { token, position } = file;
    let { isWanted } = file;
    if (position === null) throw new NotMovedIn();
    const group = groupsOf(token).findLast((one) => one.begins <= position || isLoaded(one));
    let found = nothingKept('no database is kept');
    if (group !== undefined && (isWanted || scansAll))
      found = await past
        .scan(group, Math.max(position, group.begins), bounds)
        .catch((cause: unknown) => {
          if (omitsDamaged === true && hasCode(cause, 'corrupt')) isWanted = false;
          return afterFailedScan({ ...file, isWanted }, cause);
        });
    scanned.push({ ...file, ...found, isWanted, position, group });
  }
  const hasCommits = scanned.some(({ commits }) => commits.some(({ isBeyond }) => !isBeyond));
  if (!scansAll || !hasCommits) return scanned;
  // The commits that a load has replaced have their places among those of the other files.
  for (const load of scanned.filter(isLoad)) {
    const file = { ...load, isWanted: false };
    const group = groupsOf(file.token).findLast(({ begins }) => begins <= file.position);
    const scan = group && past.scan(group, file.position, bounds);
    const found = await scan?.catch((cause: unknown) => afterFailedScan(file, cause));
    // A gap in this group would excuse the missing commits of any other file. Once the group has
    // expired, those have had time to arrive, and no moment before the load is left.
    const lack = group === undefined ? 'no database is kept' : null;
    const replaced = { ...file, commits: [], ...found, group, lack };
    scanned.push(replaced);
  }
  return scanned;
}

/** Whether a file's group has replaced the one of its stored position. */
function isLoad({ group, position }: PastFile<PastGroup>): boolean {
  return group !== undefined && group.begins > position;
}

function afterFailedScan({ name, isWanted }: MetadataFile, cause: unknown): Scanned {
  if (!(cause instanceof QuorliteError)) throw cause;
  if (!isWanted && ['not-kept', 'corrupt'].includes(cause.code)) return nothingKept(cause.message);
  throw new QuorliteError(cause.code, about(name, cause.message), { cause });
}

function nothingKept(lack: string): Scanned {
  return { index: null, startsLate: false, commits: [], lack };
}

function lackOf<F extends PastFile<unknown>>(
  wanted: readonly F[],
  { omitted }: Cut<F>,
  moment: Moment,
): string | null {
  for (const { name, lack } of wanted) if (lack !== null) return about(name, lack);
  // The difference of two clocks explains the omission of a commit that is close to the time.
  const isOverdue = (commit: LabelledCommit): boolean =>
    moment.index < Infinity
      ? !commit.isBeyond
      : placeTime(commit.clockMs + ABSORBED_MS, moment) === 'before';
  const overdue = omitted.find((commit) => commit.file.isWanted && isOverdue(commit));
  return overdue === undefined ? null : about(overdue.file.name, 'commits follow a missing change');
}

function about(name: string, text: string): string {
  return `for ${JSON.stringify(name)}, ${text}`;
}

/**
 * Whether a group has replaced a file's content by the moment, although no tenure has stored its
 * position yet. Those that a restore of the volume makes are named after the metadata has ended.
 */
function wasLoaded(
  { namedMs, begins, settings }: PastGroup,
  metadata: PastGroup,
  moment: Moment,
): boolean {
  // A log index has no time, and means the positions that the metadata has stored.
  if (moment.index < Infinity) return false;
  // The application's own load is one of its transactions, and counts only by its position.
  if (settings.volumeLoad === begins) return false;
  if (namedMs === null || namedMs >= (metadata.endedMs ?? Infinity)) return false;
  return placeTime(namedMs, moment) === 'before';
}

/** The error for a moment before a volume's first. */
export class NotMovedIn extends QuorliteError {
  constructor() {
    super('not-kept', 'its folder had not been moved in yet');
  }
}
