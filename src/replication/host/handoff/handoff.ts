/**
 * A witness counts for a commit, so it keeps the commit until enough voters with data have it. What
 * it keeps beyond its log is its *handoff*: files of entries, and the *base* of a group that began
 * with a snapshot. The blobs of both stay too.
 *
 * - An entry leaves the log only after those voters have it, or a file, or a gap is noted.
 * - For lack of room, the witness drops only what a node with data has just said that it has.
 */

import { accountOf } from '../../../base/disk/account.ts';
import type { Disk } from '../../../base/disk/disk.ts';
import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { isOutOfFiles } from '../../../base/disk/out-of-files.ts';
import { runTask, type Task, TaskMutex } from '../../../base/disk/task.ts';
import { must } from '../../../base/pure/assert.ts';
import { hasCode } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { Scope } from '../../../base/system/scope.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';
import type { Replica } from '../../replica/replica.ts';
import type { EntryBlobs } from '../entry-blobs.ts';
import { Acknowledgements } from './acknowledgements.ts';
import type { EntryRun, HandoffFile } from './file.ts';
import { ASKED_GROUPS_MAX } from './positions.ts';
import { handoffCourseOf, handoffRoomOf, type HandoffSpace, unbrokenAfter } from './rules.ts';
import { HandoffStore } from './store.ts';
import { type GroupStanding, VoterWatch, type VoterWatchParts } from './voter-watch.ts';

/** The dependencies of a `Handoff`. */
export interface HandoffParts extends VoterWatchParts {
  readonly logger: Logger;
  readonly snapshots: SnapshotStore;
  readonly entryBlobs?: (() => EntryBlobs) | undefined;
  readonly disk: Disk;
  /** The data directory. */
  readonly path: string;
  readonly trailingBytes: number;
  /** Stops the node after a failure of its disk. */
  readonly fatal: (error: Error) => void;
}

/** What a witness has of a group. `StoredCopy` describes the fields. */
export interface GroupHandoff {
  readonly hasState: boolean;
  readonly after: Index;
  readonly keptBytes: number;
  readonly hasGivenUp: boolean;
}

/** The end of a range in the log of a group. */
export type GroupIndex = Pick<HandoffFile, 'group' | 'through'>;

/** Why a witness lacks what a voter with data may need. */
export type GapCause = 'no room' | 'damage';

/** The log grows while a compaction waits for the voters, so a late answer counts as none. */
const COMPACTION_ANSWER_MS = 250;

/** How often the witness asks what it may delete, and how long it waits for the answers. */
const REVIEW_MS = 500;

/** How much of a log is read at a time. The rest may be in temporary files. */
const READ_BYTES_MAX = 8_388_608;
const REVIEW_ANSWER_MS = 5000;

/** The blobs of deleted entries are collected within this time. */
const COLLECTED_MS = 10_000;

const GAP_TEXTS: Readonly<Record<GapCause, string>> = {
  'no room': 'The disk of this witness has no room for the writes that a node with data lacks',
  damage: 'This witness has lost writes that a node with data may lack',
};

/** The handoff of all groups of a witness. */
export class Handoff {
  readonly acknowledgements: Acknowledgements;
  readonly #parts: HandoffParts;
  readonly #scope: Scope;
  readonly #store: HandoffStore;
  readonly #voters: VoterWatch;
  readonly #closing = { cancelled: false };
  /** Held by each task that changes the store. */
  readonly #changing: TaskMutex;
  /** The groups whose compaction waits for the voters' answers, or for its files. */
  readonly #compacting = new Set<Replica>();
  /** The groups that the witness has given up since it started, or last lost a connection. */
  readonly #givenUp = new Set<GroupId>();
  /** The groups that the next reviews ask about. */
  #unreviewed: GroupId[] = [];
  /** What was dropped for lack of room, and may still be on the disk. */
  #droppedBytes = 0;

  constructor(parts: HandoffParts) {
    this.#parts = parts;
    this.#store = new HandoffStore(parts.disk, `${parts.path}/handoff`);
    this.#scope = new Scope(parts);
    this.#voters = new VoterWatch(parts);
    this.#changing = new TaskMutex(parts.clock);
    this.acknowledgements = new Acknowledgements(this.#scope, {
      bytesPerMs: (replica) => this.#rateOf(replica),
      bytesOf: ({ core, group }, { after, through }) =>
        core
          .entries(after, through)
          .reduce((sum, entry) => sum + entryBytes(entry) + this.#attachedBytesOf(group, entry), 0),
    });
    this.#reviewLater();
  }

  /** The groups that have files, a base or a gap. */
  get groups(): GroupId[] {
    const { snapshots, channel } = this.#parts;
    const withBase = snapshots.groups.filter((group) => group !== channel);
    return [...new Set([...this.#store.groups, ...withBase])];
  }

  /** The disk space that the witness gives back rather than refuse a write. */
  get reclaimableBytes(): number {
    return this.#keptBytes + this.#droppedBytes;
  }

  /** Whether the witness can keep so many more bytes. @throws {QuorliteError} `disk` */
  hasRoomFor(bytes: number): boolean {
    const space = this.#space();
    return bytes <= Math.min(handoffRoomOf(space), space.freeBytes - FREE_BYTES.growth);
  }

  /** Returns the files of a group, oldest first. The list may change with them. */
  filesOf(group: GroupId): readonly HandoffFile[] {
    return this.#store.filesOf(group);
  }

  /** Returns the snapshot with which a group began, or null if it is not kept. */
  baseOf(group: GroupId): Snapshot | null {
    return this.#parts.snapshots.newest(group);
  }

  /** Returns what the witness has of a group whose log follows the index `logStart`. */
  describe(group: GroupId, logStart: Index): GroupHandoff {
    const files = this.filesOf(group);
    const after = unbrokenAfter(files, logStart);
    const isFileMissing = after > (files[0]?.after ?? after);
    return {
      after,
      hasState: after <= (this.baseOf(group)?.position.index ?? 0),
      keptBytes: this.#bytesOf(group),
      hasGivenUp: isFileMissing || this.#store.gapOf(group) !== null,
    };
  }

  /**
   * Returns null if the file is no longer kept, or is damaged. Damage becomes a gap.
   * @throws {QuorliteError} `disk`
   */
  read(file: HandoffFile): EntryRun | null {
    const run = this.#store.read(file);
    if (run === null && this.filesOf(file.group).includes(file))
      this.noteGap(file, 'damage', () => {});
    return run;
  }

  /** Reads the base of a group, if there is one. Damage becomes a gap. */
  checkBase(group: GroupId, done: () => void): void {
    const { snapshots } = this.#parts;
    const base = this.baseOf(group);
    if (base === null) return done();
    const end = { group, through: base.position.index };
    snapshots.verify(base, (error) => {
      if (error === null || isOutOfFiles(error)) done();
      else this.noteGap(end, 'damage', done);
    });
  }

  /** Calls `done` with whether the entries up to `through` may now leave the log. */
  keep(replica: Replica, through: Index, done: (mayCompact: boolean) => void): void {
    this.#run(() => this.#keep(replica, through), done);
  }

  /** Calls `done` with the index up to which enough voters have the log, at most `through`. */
  askVoters({ group, through }: GroupIndex, done: (safe: Index) => void): void {
    // The files must lead up to the log.
    if (this.#lastKeptOf(group) !== null) return done(0);
    this.#run(
      () => this.#standingOf(group, COMPACTION_ANSWER_MS),
      ({ safe }) => done(Math.min(safe, through)),
    );
  }

  /** Durably notes that the witness cannot pass on the entries up to `through`. */
  noteGap(end: GroupIndex, cause: GapCause, done: () => void): void {
    this.#run(() => this.#changing.pass(() => this.#giveUp(end, cause)), done);
  }

  /** Deletes what no voter needs any more. */
  release(end: GroupIndex, done: () => void): void {
    this.#run(() => this.#release([end]), done);
  }

  /** Deletes all that is kept of a removed group. */
  forget(group: GroupId): Task<void> {
    return this.#release([{ group, through: Infinity }]);
  }

  /**
   * Makes the witness keep entries after its gaps again. A voter may have passed a gap just before
   * it stopped, or may do so while the witness is cut off.
   */
  onDisconnected(): void {
    this.#givenUp.clear();
  }

  close(): void {
    this.#closing.cancelled = true;
    this.#scope.stop();
  }

  *#keep(replica: Replica, through: Index): Task<boolean> {
    const { group } = replica;
    const isLagKnown = this.#lastKeptOf(group) !== null;
    this.#compacting.add(replica);
    try {
      const safe = isLagKnown ? 0 : (yield* this.#standingOf(group, COMPACTION_ANSWER_MS)).safe;
      if (safe >= through) return true;
      if (yield* this.#changing.pass(() => this.#write(replica, { safe, through }))) return true;
      const { furthest } = yield* this.#standingOf(group, REVIEW_ANSWER_MS);
      if (furthest < through || replica.isClosed) return false;
      yield* this.#changing.pass(() => this.#giveUp({ group, through }, 'no room'));
      return true;
    } finally {
      this.#compacting.delete(replica);
    }
  }

  /** Returns false if the entries find no room, or would help nobody. */
  *#write(replica: Replica, { safe, through }: { safe: Index; through: Index }): Task<boolean> {
    const { core, group } = replica;
    const after = Math.max(safe, core.first - 1, this.#lastKeptOf(group) ?? 0);
    if (after >= through || replica.isClosed) return true;
    // Entries after a gap help only a voter that gets past the gap through another node.
    const mayPassGap = this.#voters.isCatchingUp || !this.#givenUp.has(group);
    if (this.#store.gapOf(group) === after && !mayPassGap) return false;
    if (this.#space().freeBytes - core.logBytes(after) < FREE_BYTES.writes) return false;
    const previous = { index: after, term: must(core.term(after), () => `No term at ${after}`) };
    const end = Math.min(through, core.throughWithin(after, READ_BYTES_MAX));
    const run = { previous, entries: core.entries(after, end) };
    try {
      yield* this.#store.append(group, run, (entry) => this.#attachedBytesOf(group, entry));
      return end === through || (yield* this.#write(replica, { safe: end, through }));
    } catch (error) {
      if (hasCode(error, 'disk-full')) return false;
      throw error;
    }
  }

  #reviewLater(): void {
    this.#scope.after(REVIEW_MS, () =>
      this.#run(
        () => this.#review(),
        () => this.#reviewLater(),
      ),
    );
  }

  /** Deletes what the voters have received, and then makes room if need be. */
  *#review(): Task<void> {
    if (this.#unreviewed.length === 0 || this.#mustGiveUp())
      this.#unreviewed = this.#orderOfGivingUp();
    const groups = this.#unreviewed.splice(0, ASKED_GROUPS_MAX);
    if (groups.length === 0) return this.#voters.onAllCaughtUp();
    const standings = yield* this.#voters.ask(groups, REVIEW_ANSWER_MS);
    for (const standing of standings) this.#voters.noteProgress(standing);
    yield* this.#release(standings.map(({ group, safe }) => ({ group, through: safe })));
    yield* this.#changing.pass(() => this.#makeRoom(standings));
  }

  *#release(ends: readonly GroupIndex[]): Task<void> {
    yield* this.#changing.pass(() => this.#delete(ends));
  }

  *#delete(ends: readonly GroupIndex[]): Task<void> {
    let isChanged = false;
    for (const { group, through } of ends) {
      if (this.#store.release(group, through)) isChanged = true;
      this.#parts.snapshots.prune(group, through);
    }
    if (isChanged) yield* this.#store.sync();
  }

  /** Groups with a gap and files come first, then the largest, so that the fewest lose a copy. */
  #orderOfGivingUp(): GroupId[] {
    const sized = this.groups.map((group) => ({ group, bytes: this.#bytesOf(group) }));
    const groups = sized.sort((a, b) => b.bytes - a.bytes).map(({ group }) => group);
    const isBroken = (group: GroupId): boolean =>
      this.#store.gapOf(group) !== null && this.filesOf(group).length > 0;
    return [...groups.filter(isBroken), ...groups.filter((group) => !isBroken(group))];
  }

  *#makeRoom(standings: readonly GroupStanding[]): Task<void> {
    for (const { group, furthest } of standings) {
      if (!this.#mustGiveUp()) return;
      const through = this.#lastKeptOf(group, furthest);
      if (through !== null) yield* this.#giveUp({ group, through }, 'no room');
    }
  }

  #mustGiveUp(): boolean {
    const space = this.#space();
    const freeBytes = space.freeBytes + this.#droppedBytes;
    return handoffCourseOf({ ...space, freeBytes }).kind === 'give up';
  }

  *#giveUp({ group, through }: GroupIndex, cause: GapCause): Task<void> {
    const { logger, snapshots } = this.#parts;
    const remedy = 'Until that node has caught up, they have one copy less. Run: quorlite status';
    if (this.#store.gapOf(group) === null)
      logger.error?.(`${GAP_TEXTS[cause]}. ${remedy}`, { group });
    const before = this.#space();
    this.#givenUp.add(group);
    yield* this.#store.noteGap(group, through);
    // After damage, the intact parts before it can still bring a voter that far.
    const isDropped = (end: Index): boolean =>
      cause === 'damage' ? end === through : end <= through;
    this.#store.removeFiles(group, (file) => isDropped(file.through));
    const base = this.baseOf(group);
    if (base !== null && isDropped(base.position.index)) snapshots.prune(group, through);
    const after = this.#space();
    const freedBytes = Math.max(0, after.freeBytes - before.freeBytes);
    const pendingBytes = Math.max(0, before.keptBytes - after.keptBytes - freedBytes);
    this.#droppedBytes += pendingBytes;
    this.#scope.after(COLLECTED_MS, () => (this.#droppedBytes -= pendingBytes));
  }

  #rateOf(replica: Replica): number {
    // The log in memory stays bounded however long a compaction takes.
    if (this.#compacting.has(replica) && replica.repair.isLogOverlong) return 0;
    if (this.filesOf(replica.group).length === 0 || !this.#voters.isCatchingUp) return Infinity;
    const course = handoffCourseOf(this.#space());
    return course.kind === 'slow' ? course.bytesPerMs : Infinity;
  }

  *#standingOf(group: GroupId, timeoutMs: number): Task<GroupStanding> {
    const [standing] = yield* this.#voters.ask([group], timeoutMs);
    return must(standing, () => `No standing of group ${group}`);
  }

  /** Returns the highest index up to `limit` at which a file, the base or the gap ends, or null. */
  #lastKeptOf(group: GroupId, limit: Index = Infinity): Index | null {
    const file = this.filesOf(group).findLast(({ through }) => through <= limit);
    const ends = [file?.through, this.baseOf(group)?.position.index, this.#store.gapOf(group)];
    const within = ends.filter((end): end is Index => typeof end === 'number' && end <= limit);
    return within.length === 0 ? null : Math.max(...within);
  }

  #space(): HandoffSpace {
    const { disk, path, trailingBytes } = this.#parts;
    return {
      freeBytes: accountOf(disk).freeBytes(path),
      keptBytes: this.#keptBytes,
      files: this.#store.total.files,
      trailingBytes,
      isVoterCatchingUp: this.#voters.isCatchingUp,
    };
  }

  get #keptBytes(): number {
    return this.#store.total.bytes + this.#parts.snapshots.bytes;
  }

  #bytesOf(group: GroupId): number {
    return this.filesOf(group).reduce(
      (sum, { bytes }) => sum + bytes,
      this.baseOf(group)?.size ?? 0,
    );
  }

  #attachedBytesOf(group: GroupId, entry: Entry): number {
    const entryBlobs = this.#parts.entryBlobs?.();
    return entryBlobs?.mayHave(group) ? entryBlobs.bytesOf(entry) : 0;
  }

  /** Runs a task, and repeats it while the disk has no room even for the note of a gap. */
  #run<T>(task: () => Task<T>, done: (result: T) => void): void {
    runTask(task(), this.#closing, (outcome) => {
      if (outcome.error === null) done(outcome.result);
      else if (hasCode(outcome.error, 'disk-full'))
        this.#scope.after(REVIEW_MS, () => this.#run(task, done));
      else this.#parts.fatal(outcome.error);
    });
  }
}
