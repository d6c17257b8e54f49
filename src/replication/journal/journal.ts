/**
 * The journal stores the logs of all Raft groups of a node as one sequence of checksummed records,
 * called frames. Frames are written and synced to disk in batches. Invariants:
 * - When a write's `done` callback runs, that write and all earlier ones are durable.
 * - A sector with acknowledged bytes is never changed: each batch ends on a sector boundary.
 * - At most one sync runs at a time, and nothing is written during it. So a valid frame proves that
 *   every earlier batch of frames was durable. Recovery relies on this.
 * - After a failed write or sync, nothing is acknowledged or synced again, because the next sync
 *   may report success although the data is lost (fsyncgate, LWN 752063). The node must then stop.
 *   Only a write that found no room is repeated (`held-writes.ts`).
 *
 * See docs/internals/formats.md for an overview and DESIGN.md in this directory for the rationale.
 */

import type { Timer } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { Histogram } from '../../base/pure/histogram.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Write } from '../raft/effects.ts';
import type { Index, Position } from '../raft/entry.ts';
import type { LogMemory } from '../raft/log-memory.ts';
import type { RecoveredGroup } from './conclude.ts';
import { writeChange, writeFrames } from './encode.ts';
import { applyFlush, emptyFlush, type Flush } from './flush.ts';
import { FrameWriter } from './frame-writer.ts';
import { givenUpReasonOf } from './given-up.ts';
import type { JournalEnd } from './journal-end.ts';
import type { JournalOptions, JournalStatus } from './journal-options.ts';
import type { Change, Ledger } from './ledger.ts';
import type { MetaFile } from './meta.ts';
import { NoRoom } from './no-room.ts';
import { type OpenedJournal, openJournal } from './open-journal.ts';
import { JournalRenewal } from './renewal.ts';
import type { RecoveryReport } from './report.ts';
import { Retirement } from './retirement.ts';
import { SegmentCollector } from './segment-collector.ts';
import type { Identity } from './segment.ts';
import type { Loan, Spares } from './spares.ts';
import { SyncPolicy } from './sync-policy.ts';
import { SyncTimer } from './sync-timer.ts';

/** `status()` reports whether a batch of this many entries would be synced in the background. */
const MANY_ENTRIES = 64;

/** Idle time after which the journal writes a frame that marks all earlier frames as durable. */
const IDLE_MS = 20;

/** A batch that has found no room is tried again after this long. */
const FULL_RETRY_MS = 1000;

export { JOURNAL_DEFAULTS } from './journal-options.ts';
export type { JournalOptions, JournalStatus } from './journal-options.ts';

/** A write's callback may append and flush. The fatal-error callback must not use the journal. */
export class Journal {
  /** Durations of all disk syncs, whether they blocked this thread or ran in the background. */
  readonly syncs: Histogram = new Histogram();
  /** Measures the sync that runs in the background. After a slow sync, the next ones all do. */
  readonly syncTimer: SyncTimer;
  readonly renewal: JournalRenewal;
  readonly logMemory: LogMemory;
  readonly segmentBytes: number;
  readonly #options: JournalOptions;
  readonly #ledger: Ledger;
  readonly #meta: MetaFile;
  readonly #reader: OpenedJournal['reader'];
  readonly #spares: Spares;
  readonly #retirement: Retirement;
  readonly #collector: SegmentCollector;
  readonly #policy: SyncPolicy;
  readonly #end: JournalEnd;
  readonly #writer = new FrameWriter();

  #identity: Identity;

  #pending: Flush = emptyFlush();
  #state: 'open' | 'failed' | 'closed' = 'open';
  /** True while a sync is in progress or `done` callbacks are running. */
  #busy = false;
  #flushWanted = false;
  #closing = false;
  #metaStale = false;

  /** What `admits` has allowed since the last flush. */
  #admittedBytes = 0;
  #fullTimer: Timer | null = null;
  #idleTimer: Timer | null = null;
  #activity = 0;

  /** Internal. Call `Journal.open` instead. */
  constructor(options: JournalOptions, opened: OpenedJournal) {
    this.#options = options;
    this.syncTimer = new SyncTimer(options.clock);
    this.segmentBytes = options.segmentBytes;
    this.#identity = options.identity;
    this.#ledger = opened.ledger;
    this.logMemory = opened.logMemory;
    this.#meta = opened.meta;
    this.#reader = opened.reader;
    this.#spares = opened.spares;
    this.#end = opened.end;
    this.#policy = new SyncPolicy(options.sync, options);
    const { disk, clock, directory } = options;
    const onFatal = (error: QuorliteError): void => this.#fail(error);
    this.#retirement = new Retirement({ disk, clock, directory, onFatal });
    const { ledger, meta, spares, end, reader } = opened;
    const parts = { ledger, meta, spares, end, reader, options, writer: this.#writer };
    this.#collector = new SegmentCollector({ ...parts, retirement: this.#retirement });
    this.renewal = new JournalRenewal({ ...parts, betweenSyncs: this.#betweenSyncs.bind(this) });
  }

  /**
   * Opens or creates the journal and recovers its contents. All returned state is durable.
   *
   * @throws {QuorliteError} `corrupt` if the files are too damaged to recover; `wrong-incarnation`
   * if they belong to another node or data directory; `wrong-version`; `disk`; `disk-full`
   */
  static open(options: JournalOptions): {
    readonly journal: Journal;
    readonly groups: Map<GroupId, RecoveredGroup>;
    readonly report: RecoveryReport;
  } {
    const failures: QuorliteError[] = [];
    let journal: Journal | null = null;
    const onFatal = (error: QuorliteError): void => {
      if (journal === null) failures.push(error);
      else journal.#fail(error);
    };
    const opened = openJournal({ ...options, onFatal });
    journal = new Journal(options, opened);
    for (const error of failures) journal.#fail(error);
    journal.#spares.refill();
    journal.#collectSegments(true);
    if (journal.#flushWanted) journal.#run();
    return { journal, groups: opened.groups, report: opened.report };
  }

  /**
   * Buffers a write until the next `flush`. `done` is called, during or after that flush, once this
   * write and all earlier ones are durable.
   */
  append(group: GroupId, write: Write, done: () => void): void {
    if (this.#state !== 'open') return;
    writeFrames(this.#writer, group, write, this.#pending.changes);
    this.#pending.entries += write.entries.length;
    this.#pending.dones.push(done);
  }

  /** Whether a batch waits for disk space. The journal acknowledges nothing meanwhile. */
  get isStarved(): boolean {
    return this.#spares.isStarved || this.#meta.isStarved || this.#end.held.isHolding;
  }

  /** Whether `bytes` of entries fit; see `JournalEnd.hasRoomFor`. */
  admits(bytes: number, keptShare: number): boolean {
    const batchBytes = this.#writer.finishedBytes + this.#admittedBytes + bytes;
    if (!this.#end.hasRoomFor(batchBytes, keptShare)) return false;
    this.#admittedBytes += bytes;
    return true;
  }

  /** Removes the entries of a group after `last`, and records that they went up to `end`. */
  giveUpAfter(group: GroupId, last: Index, end: Position | null): void {
    this.damaged(group, givenUpReasonOf(end), () => {});
    const range = { first: last + 1, last, bytes: 0, offset: 0, commit: 0 };
    this.#appendChange({ kind: 'entries', group, ...range }, () => this.#collector.shrinkOnce());
  }

  /** Flushes, and calls `done` once all earlier writes are durable. */
  whenDurable(done: () => void): void {
    if (this.#state !== 'open') return;
    this.#pending.dones.push(done);
    this.flush();
  }

  /** Records that this node has regained the entries of `group` that it acknowledged but lost. */
  healed(group: GroupId, done: () => void): void {
    this.#appendChange({ kind: 'recovering', group, reason: null }, done);
  }

  /** Records that the group may have lost acknowledged entries. `healed` clears this. */
  damaged(group: GroupId, reason: string, done: () => void): void {
    this.#appendChange({ kind: 'recovering', group, reason }, done);
  }

  /** Records that the group was removed from this node, so its entries can be deleted. */
  forget(group: GroupId, done: () => void): void {
    this.#appendChange({ kind: 'forgotten', group }, done);
  }

  /**
   * Writes and syncs all appended data as one batch. The writes' callbacks run before this method
   * returns, unless the sync runs in the background. Data appended during a background sync is
   * flushed automatically. Calling this method from a write's callback only schedules a flush.
   */
  flush(): void {
    this.#admittedBytes = 0;
    this.#flushWanted = true;
    if (!this.#busy) this.#run();
  }

  /** Sets the cluster id written to the meta file and to new segments. */
  setCluster(cluster: ClusterId): void {
    this.#identity = { ...this.#identity, cluster };
    this.#spares.setIdentity(this.#identity);
    this.#metaStale = true;
  }

  /** For a disk that is short of space: frees the oldest segment, if little of it is needed. */
  shrink(): void {
    if (this.#collector.mayShrink) this.whenDurable(() => this.#collector.shrinkOnce());
  }

  /** See `Spares.lend`. */
  lendSpare(loan: Loan): void {
    this.#spares.lend(loan);
  }

  status(): JournalStatus {
    return {
      segment: this.#end.active.seq,
      segments: this.#ledger.segments.length,
      spares: this.#spares.ready,
      spareBytes: this.#spares.bytes,
      usedShare: this.#end.usedShare,
      bytes: this.#ledger.bytes,
      liveBytes: this.#ledger.liveBytes,
      durableSeq: this.#end.durableSeq,
      syncMode: this.#policy.isInline(MANY_ENTRIES) ? 'inline' : 'background',
      syncMs: this.#policy.averageMs,
      spaceLow: this.#spares.low,
      state: this.#state,
    };
  }

  /**
   * Flushes pending writes, records that they are durable, and closes the files. If called during a
   * sync, this method only closes the files, and pending writes are never acknowledged. Neither
   * are those for which the disk has no room.
   */
  close(): void {
    if (this.#state === 'open' && !this.#busy) this.#finish();
    this.syncTimer.close();
    this.#end.held.close();
    this.#fullTimer?.cancel();
    this.#idleTimer?.cancel();
    this.#idleTimer = null;
    if (this.#state === 'open') this.#state = 'closed';
    this.#pending = emptyFlush();
    this.#spares.stop();
    this.#retirement.stop();
    this.#end.active.file.close();
    this.#reader.close();
    this.#meta.close();
  }

  #betweenSyncs(step: (changes: Change[]) => void): void {
    this.#pending.dones.push(() => {
      try {
        if (this.#state === 'open') step(this.#pending.changes);
      } catch (error) {
        this.#fail(error);
      }
    });
    this.flush();
  }

  #appendChange(change: Change, done: () => void): void {
    if (this.#state !== 'open') return;
    writeChange(this.#writer, change, this.#pending.changes);
    this.#pending.dones.push(done);
  }

  #run(): void {
    this.#busy = true;
    while (this.#flushWanted && this.#state === 'open') {
      this.#flushWanted = false;
      if (!this.#flushOnce()) return;
    }
    this.#busy = false;
  }

  /** Flushes one batch. Returns false if the caller must wait for a background sync to finish. */
  #flushOnce(): boolean {
    const flush = this.#pending;
    if (flush.dones.length === 0 && this.#writer.frames === 0) return true;
    const blocksInRoll = this.#end.syncsBefore(this.#writer) && !this.#closing;
    if (blocksInRoll && !this.#isInline(flush)) {
      // Sync the old segment in the background first. A slow disk must not stop the heartbeats.
      this.#flushWanted = true;
      this.#syncSoon(emptyFlush());
      return false;
    }
    this.#pending = emptyFlush();
    if (this.#writer.frames === 0) {
      // The batch only updates commit indexes, which need not be durable, so skip the disk.
      this.#applyChanges(flush);
      this.#acknowledge(flush);
      return true;
    }
    try {
      this.#meta.makeRoomFor(flush.changes);
      if (this.#end.write(this.#writer)) this.#onNewSegment();
      if (!this.#isInline(flush) && !this.#closing) {
        this.#syncSoon(flush);
        return false;
      }
      this.#syncInline();
    } catch (error) {
      if (error instanceof NoRoom) return this.#waitForRoom(flush);
      this.#fail(error);
      return true;
    }
    this.#durable(flush);
    if (this.#metaStale) {
      try {
        this.#saveMeta();
        if (this.#end.held.isHolding && !this.#closing) return this.#syncMetaSoon(flush);
        this.#meta.sync();
      } catch (error) {
        this.#fail(error);
        return true;
      }
    }
    this.#acknowledge(flush);
    return true;
  }

  /** Keeps a batch for a later attempt. Until then, nothing is acknowledged. */
  #waitForRoom(flush: Flush): false {
    this.#pending = flush;
    this.#flushWanted = true;
    this.#fullTimer = this.#options.clock.after(FULL_RETRY_MS, () => this.#run());
    return false;
  }

  #isInline({ entries }: Flush): boolean {
    return !this.#end.held.isHolding && this.#policy.isInline(entries);
  }

  #onNewSegment(): void {
    this.#collector.isDue = true;
    this.#metaStale = true;
  }

  #syncInline(): void {
    const { clock } = this.#options;
    const start = clock.now();
    this.#end.active.file.sync();
    this.#synced(clock.now() - start, true);
  }

  #syncSoon(flush: Flush): void {
    const { clock } = this.#options;
    const start = clock.now();
    this.syncTimer.begin();
    this.#end.active.file.syncSoon((error) => {
      this.syncTimer.end();
      this.#synced(clock.now() - start, false);
      if (this.#state !== 'open') return;
      if (error) {
        this.#fail(error);
        return;
      }
      this.#durable(flush);
      if (this.#metaStale) this.#saveMetaSoon(flush);
      else this.#resume(flush);
    });
  }

  #synced(ms: number, wasInline: boolean): void {
    this.#policy.record(ms, wasInline);
    this.syncs.observe(ms);
  }

  #saveMetaSoon(flush: Flush): void {
    try {
      this.#saveMeta();
      this.#syncMetaSoon(flush);
    } catch (error) {
      this.#fail(error);
    }
  }

  #syncMetaSoon(flush: Flush): false {
    this.syncTimer.begin();
    this.#meta.syncSoon((error) => {
      this.syncTimer.end();
      if (this.#state !== 'open') return;
      if (error) this.#fail(error);
      else this.#resume(flush);
    });
    return false;
  }

  #resume(flush: Flush): void {
    this.#acknowledge(flush);
    // Flush any writes appended during the sync, even if no caller has requested a flush.
    if (this.#pending.dones.length > 0) this.#flushWanted = true;
    this.#run();
  }

  /** Records that a sync has finished and all frames written so far are durable. */
  #durable(flush: Flush): void {
    this.#end.synced();
    this.#applyChanges(flush);
  }

  #applyChanges(flush: Flush): void {
    const parts = {
      ledger: this.#ledger,
      meta: this.#meta,
      end: this.#end,
      collector: this.#collector,
    };
    if (applyFlush(flush, parts)) this.#metaStale = true;
  }

  #acknowledge(flush: Flush): void {
    this.#activity++;
    for (const done of flush.dones) done();
    // Freeing an old segment may require copying its entries, which causes another flush. To avoid
    // an endless cycle, allow copying only after a flush that contained a caller's write.
    if (this.#collector.isDue) this.#collectSegments(flush.dones.length > 0);
    if (this.#idleTimer === null) this.#watchIdle();
  }

  #saveMeta(): void {
    this.#metaStale = false;
    this.#meta.save({
      identity: this.#identity,
      segment: this.#end.active.seq,
      durableSeq: this.#end.durableSeq,
    });
  }

  #collectSegments(mayCopy: boolean): void {
    if (this.#state !== 'open') return;
    try {
      if (this.#collector.collect(mayCopy ? this.#pending.changes : null)) this.#flushWanted = true;
    } catch (error) {
      this.#fail(error);
    }
  }

  #watchIdle(): void {
    const seen = this.#activity;
    this.#idleTimer = this.#options.clock.after(IDLE_MS, () => {
      this.#idleTimer = null;
      if (this.#state !== 'open') return;
      if (this.#busy || this.#activity !== seen) this.#watchIdle();
      else this.#markDurable();
    });
  }

  #markDurable(): void {
    if (this.#state !== 'open') return;
    try {
      this.#end.mark();
    } catch (error) {
      this.#fail(error);
    }
  }

  #finish(): void {
    this.#closing = true;
    this.flush();
    this.#markDurable();
    if (this.#state !== 'open') return;
    try {
      this.#end.syncMark();
      this.#saveMeta();
      this.#meta.sync();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(cause: unknown): void {
    if (this.#state !== 'open') return;
    this.#state = 'failed';
    this.#busy = false;
    this.#pending = emptyFlush();
    this.#spares.stop();
    this.#retirement.stop();
    // A stop does not wait for room. The held writes were not acknowledged.
    if (this.#closing && this.#end.held.isHolding) return;
    this.#options.onFatal(QuorliteError.from(cause, 'disk'));
  }
}
