/**
 * Before entries leave a log, a node writes those that another member lacks to files, from which
 * it sends them as a leader. So sleep, restarts and a short log cost that member no snapshot.
 *
 * - Only committed entries are kept, and they are sent only if they lead up to the log.
 * - No write depends on the files. Whatever is dropped or fails costs a snapshot, and nothing else.
 */

import type { Disk } from '../../../base/disk/disk.ts';
import { runTask, type Task } from '../../../base/disk/task.ts';
import { must } from '../../../base/pure/assert.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { LogLimit } from '../../../base/pure/logger.ts';
import { isOperational } from '../../../base/system/failures.ts';
import { Scope } from '../../../base/system/scope.ts';
import type { CompactedEntries, EntryRun, WantedEntries } from '../../raft/compacted-entries.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';
import type { Core } from '../../replica/core.ts';
import type { Replica } from '../../replica/replica.ts';
import type { HostedGroup } from '../groups/hosted-group.ts';
import { unbrokenAfter } from '../handoff/rules.ts';
import type { NodeHostOptions, NodePorts } from '../node-ports.ts';
import { MissedFiles } from './files.ts';
import {
  groupBytesMaxOf,
  type MissedLimits,
  missedRoomOf,
  type MissedSpace,
  nodeBytesMaxOf,
} from './limits.ts';
import {
  MemberPositions,
  type MemberPositionsParts,
  type OfferedRange,
} from './member-positions.ts';
import type { LeavingEntries, MissedPort } from './port.ts';

/** The dependencies of `MissedEntries`. */
export interface MissedEntriesParts
  extends MemberPositionsParts, MissedLimits, Pick<NodePorts, 'clock' | 'logger' | 'entryBlobs'> {
  readonly role: NodeHostOptions['role'];
  readonly disk: Disk;
  /** The data directory. */
  readonly directory: string;
  readonly space: MissedSpace;
  readonly isDiskHanging: () => boolean;
}

/** The log grows while a compaction waits for the members, so a late answer counts as none. */
const COMPACTION_ANSWER_MS = 200;

/** A connected member gets this long to catch up, before a file is written for it. */
const GRACE_MS = 50;

/** How often the node asks where the members stand, and how long it waits for the answers. */
const REVIEW_MS = 2000;

/** So much is taken from a log at a time. */
const RUN_BYTES = 1_048_576;

/** One review looks at so many of the groups with files. */
const REVIEWED_MAX = 256;

/** Entries hold deleted data, and an absence of this length is no longer short. */
const KEPT_MS_MAX = 86_400_000;

const LOG_MS = 60_000;

/** The entries that other members have missed, of all groups but the cluster's. */
export class MissedEntries implements MissedPort {
  readonly files: MissedFiles;
  /** False if this node never sends entries of its own, or its limit is 0. */
  readonly isEnabled: boolean;
  readonly #parts: MissedEntriesParts;
  readonly #scope: Scope;
  readonly #positions: MemberPositions;
  readonly #logLimit: LogLimit;
  readonly #closing = { cancelled: false };
  /** The groups whose files are being written, with the size that those are about to add. */
  readonly #writing = new Map<GroupId, number>();
  /** When a review of this process first saw the oldest file of each group. */
  readonly #oldest = new Map<GroupId, { readonly after: Index; readonly sinceMs: number }>();
  #unreviewed: GroupId[] = [];

  /** @throws {QuorliteError} `disk` */
  constructor(parts: MissedEntriesParts) {
    const mayLead = parts.role !== 'witness' && parts.role !== 'replica';
    this.isEnabled = mayLead && nodeBytesMaxOf(parts) > 0;
    this.files = new MissedFiles(parts.disk, `${parts.directory}/missed`);
    this.#parts = parts;
    this.#scope = new Scope(parts);
    this.#positions = new MemberPositions(parts);
    this.#logLimit = new LogLimit(parts.clock, LOG_MS);
    if (this.isEnabled) this.#scope.every(REVIEW_MS, () => this.#run(this.#review(), () => {}));
    else for (const group of this.files.groups) this.#dropAll(group);
  }

  /** Calls `done` once the entries may leave the log. */
  keep(leaving: LeavingEntries, done: () => void): void {
    this.#run(this.#keep(leaving), done);
  }

  askOthers(
    { replica, through }: Omit<LeavingEntries, 'stateBytes'>,
    done: (held: Index) => void,
  ): void {
    const hosted = this.#parts.host().groups.all.get(replica.group);
    if (replica.isClosed || hosted === undefined) return done(0);
    const range = { ...this.#rangeOf(hosted), through };
    this.#run(this.#positions.refresh([range], COMPACTION_ANSWER_MS), () =>
      done(replica.isClosed ? 0 : this.#positions.heldThrough(range)),
    );
  }

  /** Returns the files of a group as its protocol reads them. */
  compactedOf(group: GroupId): CompactedEntries {
    return {
      keptAfter: (logStart) => unbrokenAfter(this.files.filesOf(group), logStart),
      read: (wanted) => this.#entriesOf(group, wanted),
    };
  }

  #entriesOf(group: GroupId, wanted: WantedEntries): EntryRun | null {
    try {
      return this.files.entriesOf(group, wanted);
    } catch (error) {
      this.#onFailure(error);
      return null;
    }
  }

  /** The least that `makeRoomFor` can free. Blobs do not count, since they may be in use too. */
  get reclaimableBytes(): number {
    const plain = this.files.groups.filter((group) => !this.#parts.entryBlobs?.().mayHave(group));
    return plain.reduce((sum, group) => sum + this.files.bytesOf(group), 0);
  }

  /** Gives way to a write of `bytes`. @throws {QuorliteError} `disk` */
  makeRoomFor(bytes: number): void {
    const { freeBytes, keepFreeBytes } = this.#parts.space;
    this.#makeRoom([], { freeBytes: freeBytes - bytes, keepFreeBytes });
  }

  /** Deletes all that is kept of a removed group. */
  *forget(group: GroupId): Task<void> {
    yield* this.#awaitWritten(group);
    this.#positions.forget(group);
    this.#dropAll(group);
    yield* this.files.sync();
  }

  close(): void {
    this.#closing.cancelled = true;
    this.#scope.stop();
  }

  *#keep(leaving: LeavingEntries): Task<void> {
    const { replica, through } = leaving;
    const { group } = replica;
    const hosted = this.#parts.host().groups.all.get(group);
    if (hosted === undefined) return;
    const range = (): OfferedRange => ({ ...this.#rangeOf(hosted), through });
    const isNeeded = (): boolean =>
      !replica.isClosed && this.#positions.neededAfter(range()) < through;
    if (isNeeded()) yield* this.#positions.refresh([range()], COMPACTION_ANSWER_MS);
    if (isNeeded() && this.#positions.doubtfulIn(range()).length > 0) {
      yield* this.#pause();
      yield* this.#positions.refresh([range()], COMPACTION_ANSWER_MS);
    }
    yield* this.#awaitWritten(group);
    try {
      let hasMore = true;
      while (hasMore && isNeeded())
        hasMore = yield* this.#writeRun(leaving, this.#positions.neededAfter(range()));
    } finally {
      this.#writing.delete(group);
    }
  }

  /** Returns false if nothing is left to write, or the group was given up. */
  *#writeRun({ replica, through, stateBytes }: LeavingEntries, neededAfter: Index): Task<boolean> {
    const { core, group } = replica;
    this.files.release({ group, through: neededAfter });
    const after = Math.max(neededAfter, this.#writtenThrough(replica));
    if (after >= through) return false;
    const run = runOf(core, { after, through });
    const blobs = this.#parts.entryBlobs?.();
    const blobBytesOf = (entry: Entry): number =>
      blobs?.mayHave(group) ? blobs.bytesOf(entry) : 0;
    const runBytes = run.entries.reduce((sum, one) => sum + entryBytes(one) + blobBytesOf(one), 0);
    const laterBytes = core.logBytes(after + run.entries.length) - core.logBytes(through);
    const bytes = runBytes + laterBytes;
    if (this.files.bytesOf(group) + bytes > groupBytesMaxOf(this.#parts, stateBytes)) {
      this.#giveUp(group, 'a snapshot is cheaper');
      return false;
    }
    this.#writing.set(group, bytes);
    if (this.#makeRoom([group]).includes(group)) return false;
    yield* this.files.append(group, run, blobBytesOf);
    return true;
  }

  /** Returns where the next file begins. It deletes files that the log does not continue. */
  #writtenThrough({ core, group }: Replica): Index {
    const index = this.files.filesOf(group).at(-1)?.through ?? core.first - 1;
    const term = core.term(index);
    if (term !== null && this.files.has(group, { index, term })) return index;
    this.#dropAll(group);
    return core.first - 1;
  }

  /** Keeps the positions recent, so that files hold little that a member had before it left. */
  *#review(): Task<void> {
    const { groups, config } = this.#parts.host();
    this.files.clearCache();
    if (this.#parts.isDiskHanging()) return;
    this.#makeRoom([]);
    if (config.members.length === 0) return;
    const rangesOf = (ids: readonly GroupId[]): OfferedRange[] =>
      [...new Set(ids)].flatMap((id) => groups.all.get(id) ?? []).map((one) => this.#rangeOf(one));
    this.#positions.forgetRemoved();
    if (this.#unreviewed.length === 0) this.#unreviewed = this.files.groups;
    const reviewed = this.#unreviewed.splice(0, REVIEWED_MAX);
    yield* this.#positions.refresh(rangesOf([...groups.awakeIds, ...reviewed]), REVIEW_MS);
    for (const range of rangesOf(reviewed.filter((group) => !this.#writing.has(group)))) {
      const through = this.#positions.neededAfter(range);
      this.files.release({ group: range.hosted.plan.group, through });
      this.#expire(range.hosted.plan.group);
    }
  }

  #expire(group: GroupId): void {
    const now = this.#parts.clock.now();
    const [file] = this.files.filesOf(group);
    const known = this.#oldest.get(group);
    if (file === undefined) this.#oldest.delete(group);
    else if (known?.after !== file.after)
      this.#oldest.set(group, { after: file.after, sinceMs: now });
    else if (now - known.sinceMs > KEPT_MS_MAX) this.#giveUp(group, 'it has been away for a day');
  }

  #rangeOf(hosted: HostedGroup): OfferedRange {
    const { after: logStart, commit } = this.#parts.host().groups.copyOf(hosted);
    const after = unbrokenAfter(this.files.filesOf(hosted.plan.group), logStart);
    return { hosted, after, through: commit };
  }

  /** Gives up the largest groups, so that the fewest need a snapshot, and returns them. */
  #makeRoom(aboutToWrite: readonly GroupId[], space: MissedSpace = this.#parts.space): GroupId[] {
    const comingBytes = this.#writing.values().reduce((sum, bytes) => sum + bytes, 0);
    let excessBytes = comingBytes - missedRoomOf(this.#parts, space, this.files.bytes);
    if (excessBytes <= 0) return [];
    const sized = [...this.#groupsAtRest, ...aboutToWrite].map((group) => {
      return { group, bytes: this.files.bytesOf(group) + (this.#writing.get(group) ?? 0) };
    });
    const givenUp: GroupId[] = [];
    for (const { group, bytes } of sized.sort((a, b) => b.bytes - a.bytes)) {
      if (excessBytes <= 0) break;
      this.#giveUp(group, 'no room');
      givenUp.push(group);
      excessBytes -= bytes;
    }
    return givenUp;
  }

  get #groupsAtRest(): GroupId[] {
    return this.files.groups.filter((group) => !this.#writing.has(group));
  }

  #giveUp(group: GroupId, reason: string): void {
    const text = 'No longer keeping the writes that another node lacks. It will get a snapshot';
    if (this.#logLimit.allows(reason)) this.#parts.logger.info?.(text, { group, reason });
    this.#dropAll(group);
  }

  #dropAll(group: GroupId): void {
    this.#oldest.delete(group);
    this.files.release({ group, through: Infinity });
  }

  /** The group may have been closed in the middle of a write. */
  *#awaitWritten(group: GroupId): Task<void> {
    while (this.#writing.has(group)) yield* this.#pause();
  }

  *#pause(): Task<void> {
    yield (resume) => void this.#scope.after(GRACE_MS, () => resume(null));
  }

  #run(task: Task<void>, done: () => void): void {
    runTask(task, this.#closing, ({ error }) => {
      if (error !== null) this.#onFailure(error);
      done();
    });
  }

  #onFailure(error: unknown): void {
    if (!this.#scope.expect(error, isOperational) || !this.#logLimit.allows('failure')) return;
    const text = 'Cannot keep the writes that another node lacks. It will get a snapshot';
    this.#parts.logger.warn?.(text, { reason: messageOf(error) });
  }
}

/** Returns the first entries of a range in the log. */
function runOf(core: Core, { after, through }: Omit<OfferedRange, 'hosted'>): EntryRun {
  const last = Math.min(through, core.throughWithin(after, RUN_BYTES));
  const term = must(core.term(after), () => `No term at ${after}`);
  return { previous: { index: after, term }, entries: core.entries(after, last) };
}
