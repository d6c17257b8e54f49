import { must } from '../../base/pure/assert.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { timeAfter } from '../../base/pure/readings.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import { momentText } from '../../database/history/moment.ts';
import { PREDECESSORS_MAX } from '../../replication/journal/lineage.ts';
import type { WorkState } from '../background/reports.ts';
import {
  noted,
  notedOwner,
  readNotes,
  type Start,
  withoutNotes,
} from '../catalog/archive-notes.ts';
import type { Catalog } from '../catalog/records.ts';
import { survivedIn } from '../catalog/survived.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { isWorn, WORN_MS_MAX } from './backlog.ts';
import { type Addition, Backlogs, type Ready, type Shared } from './backlogs.ts';
import { ArchiveBlobUpkeep } from './blobs/upkeep.ts';
import { predecessorsIn } from './branches/choice.ts';
import { storeOfBranch } from './branches/folders.ts';
import type { ForkPlan } from './branches/fork.ts';
import { type NoticeTimes, NoticeWatch, putNotice } from './branches/notice.ts';
import type { BranchId } from './branches/records.ts';
import { BranchUpkeep } from './branches/upkeep.ts';
import {
  type CatalogChange,
  changeTo,
  type Goal,
  groupsToCompare,
  openGroupsIn,
} from './catalog-changes.ts';
import { type CheckRate, Checks } from './checks.ts';
import { expiredEndsReport } from './expired-ends.ts';
import type { IsOld } from './inventory.ts';
import { hasNoWrite } from './last-write.ts';
import { type LogObject, type LogWriter } from './log-writer.ts';
import { type Archived, expired, groupOf, isAsRestored, keyOf, type Step } from './manifest.ts';
import { FactsMarker, type MarkedChange } from './marker.ts';
import type { Output } from './objects.ts';
import { Outdated } from './outdated.ts';
import type { OwnedStore } from './owned-store.ts';
import type { ArchiveScrubber } from './scrub/scrubber.ts';
import type { Entries } from './sources.ts';
import type { LogPosition, TakenArchive } from './take-over.ts';
import { damaged, type Findings, isOvertaken } from './upkeep.ts';

/** A log object is closed at this size, and the next one follows at once. */
const OBJECT_BYTES = 16_777_216;

/** How often spans expire, at most. */
const CLEAN_MS = 3_600_000;

/** One check logs the damage of at most so many databases. */
const REPORTED_MAX = 20;

/** Whether a turn has written a log object. `full`: another one should follow at once. */
export type Outcome = 'idle' | 'written' | 'full';

/** The content of the next log object. */
interface Batch {
  readonly databases: Record<string, Archived>;
  readonly entries: Map<string, Entries>;
  readonly additions: Addition[];
  bytes: number;
}

/** Options of `ArchiveWriter`. */
export interface WriterOptions extends CheckRate {
  readonly notice: NoticeTimes;
  readonly cluster: ClusterId;
  readonly retentionMs: number;
  readonly start: Start | null;
  /** Since when this node should have been writing, on the monotonic clock. */
  readonly dueSince: number;
}

/** Writes the archive, until this node loses the lead of the catalog or is `Outdated`. */
export class ArchiveWriter {
  readonly #parts: Parts;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #store: OwnedStore;
  readonly #backlogs: Backlogs;
  readonly #blobs: ArchiveBlobUpkeep;
  readonly #checks: Checks;
  readonly #branches: BranchUpkeep;
  readonly #notices: NoticeWatch;
  readonly #marker: FactsMarker;
  readonly #taken: TakenArchive;
  readonly #cluster: ClusterId;
  readonly #retentionMs: number;
  readonly #start: Start | null;
  /** The catalog that the manifest is known to match. Null until the first log object. */
  #matched: Catalog | null = null;
  /** When `#matched` was the newest catalog, on the monotonic clock. At first, `dueSince`. */
  #matchedAt: number;
  /** The log object that is being uploaded, or must be again, and what follows its arrival. */
  #pending: { readonly object: LogObject; readonly confirm: () => void } | null = null;
  /** The number of the log object after which this writer began. */
  readonly #startNumber: number;
  /** What the first log object of a new branch says. Null once the branch has that. */
  #plan: ForkPlan | null;
  #isNoted = false;
  #expireAt = 0;

  constructor(shared: Shared, taken: TakenArchive, options: WriterOptions) {
    const { log, store, archive, id, branches, plan } = taken;
    const { cluster, retentionMs, start, dueSince, checkMs, notice } = options;
    this.#parts = shared.parts;
    this.#shared = shared;
    this.#log = log;
    this.#store = store;
    this.#blobs = new ArchiveBlobUpkeep(shared, log);
    this.#backlogs = new Backlogs(shared, log.manifest, this.#blobs);
    this.#checks = new Checks(shared, taken, options);
    const behindSince = (): number => this.behindSince;
    const times = { checkMs, waitMs: notice.waitMs, isOld: this.#isOld, behindSince };
    this.#branches = new BranchUpkeep(shared, log, { archive, cluster, id, branches, ...times });
    const folder = storeOfBranch(archive.store, id);
    this.#notices = new NoticeWatch(this.#branches.scope, log, { store: folder, ...notice });
    this.#taken = taken;
    this.#plan = plan;
    this.#marker = new FactsMarker(shared.parts, log.manifest, cluster);
    this.#cluster = cluster;
    this.#retentionMs = retentionMs;
    this.#start = start;
    this.#matchedAt = dueSince;
    this.#startNumber = log.manifest.number;
  }

  get output(): Output {
    return this.#log.output;
  }

  get branch(): BranchId {
    return this.#taken.id;
  }

  /** Whether the branch has a log object of this writer, and the other branches are reported. */
  get hasBegun(): boolean {
    return this.#branches.hasReported;
  }

  /** Since when the archive has lacked something of a database, or Infinity. */
  get behindSince(): number {
    return this.#matched === null ? this.#matchedAt : this.#backlogs.behindSince;
  }

  /** The number of the newest log object. */
  get number(): number {
    return this.#log.manifest.number;
  }

  get position(): LogPosition {
    const { number, timeMs } = this.#log.manifest;
    return { id: this.#store.keys.id, number, timeMs };
  }

  /** Why a restore could not read the archive, although it has lost nothing. Null if it could. */
  get problem(): string | null {
    const ofObjects = this.#checks.problem ?? this.#blobs.problem ?? this.scrubber.problem;
    return ofObjects ?? this.#branches.problem;
  }

  /** Whether the writer has uploaded more than its first log object, which has no entries. */
  get isEstablished(): boolean {
    return this.number > this.#startNumber + 1;
  }

  states(): Iterable<WorkState> {
    return this.#backlogs.states();
  }

  /** When the archive counts as unchecked. */
  get uncheckedAt(): number {
    return this.#checks.overdueAt;
  }

  /** Whether a check has ended, and the archive has since had all that it found missing. */
  get isWhole(): boolean {
    return this.#checks.isSettled && this.#backlogs.isWhole && this.#blobs.isWhole;
  }

  get scrubber(): ArchiveScrubber {
    return this.#checks.scrubber;
  }

  /** Call it when a group wakes, because only then its log can grow. */
  onWoken(group: GroupId): void {
    if (this.#matched !== null) this.#backlogs.visit(keyOf(this.#cluster, group));
  }

  /** Starts the work that is due. If `mayWrite` and there is something new, writes a log object. */
  async turn(mayWrite: boolean): Promise<Outcome> {
    const { clock } = this.#parts;
    if (this.#backlogs.refusal !== null) throw this.#backlogs.refusal;
    if (this.#store.ownership.refusal !== null) throw this.#store.ownership.refusal;
    await this.#flush();
    const goal = mayWrite ? await this.#goal() : null;
    const marked = goal && (await this.#marker.mark(changeTo(this.#log.manifest, goal)));
    const ready = this.#backlogs.turn(this.#wornMs);
    if (goal === null || marked === null) return 'idle';
    const { timeMs } = goal;
    const outcome = await this.#write(ready, goal, marked);
    if (this.#plan !== null) await this.#announce(this.#plan);
    await this.#branches.turn((closed) => {
      this.#isNoted = false;
      return this.#append({ databases: {}, timeMs, closed }, new Map(), () => {});
    });
    if (!this.#isNoted) await this.#noteOwner();
    if (this.#log.isSummaryDue) await this.#log.summarize();
    if (clock.now() >= this.#expireAt) await this.#expire(timeMs);
    await this.#checks.turn((findings) => this.#mend(findings, timeMs));
    return outcome;
  }

  /** Ends the reading of objects, and the uploads and deletions of blobs. */
  close(): void {
    this.#checks.scope.stop();
    this.#branches.scope.stop();
    this.#blobs.scope.stop();
  }

  get #wornMs(): number {
    return this.#parts.clock.calendar() - Math.min(WORN_MS_MAX, this.#retentionMs / 2);
  }

  /** Null if the branch continues no earlier past. */
  get #startOfPast(): Start | null {
    const { takenMs } = this.#log.manifest;
    if (this.#plan !== null) return this.#plan.start;
    if (takenMs === 0) return null;
    return this.#start ?? { sinceMs: takenMs, lastRow: Infinity };
  }

  async #goal(): Promise<Goal> {
    const { agent, node, table } = this.#parts;
    const { catalog } = agent;
    const matched = this.#matched;
    const open = matched === null ? openGroupsIn(this.#log.manifest, this.#cluster) : [];
    const groups = [...new Set([...groupsToCompare({ catalog, matched }), ...open])];
    const rows = Map.groupBy(
      groups.length === 0 ? [] : await table.readNames(null, groups),
      ({ holder }) => holder,
    );
    const names = new Map(groups.map((group) => [group, rows.get(group) ?? []]));
    const previousMs = this.#log.manifest.timeMs;
    const timeMs = timeAfter(previousMs, node.clock.calendar());
    if (timeMs < previousMs && matched === null) node.clock.noteAhead(previousMs);
    return {
      cluster: this.#cluster,
      catalog,
      matched,
      names,
      leftOut: catalog.leftOut,
      start: this.#startOfPast,
      inherited: this.#plan?.inherited ?? new Map(),
      timeMs,
      isOld: this.#isOld,
    };
  }

  readonly #isOld = (stampMs: number): boolean =>
    this.#parts.node.clock.isExpired(
      stampMs,
      this.#retentionMs,
      Object.values(this.#log.manifest.clocks ?? {}),
    );

  async #write(ready: readonly Ready[], goal: Goal, marked: MarkedChange): Promise<Outcome> {
    const { catalog, timeMs } = goal;
    const { manifest } = this.#log;
    const { change } = marked;
    const { databases, entries, additions, bytes } = this.#collect(ready, change);
    const isChanged =
      Object.keys(databases).length > 0 ||
      change.users !== undefined ||
      change.appVersion !== undefined ||
      change.clocks !== undefined;
    const isFirst = this.#matched === null;
    const goalAt = this.#parts.clock.now();
    const reportExpired = expiredEndsReport(this.#shared, manifest, change.databases);
    const confirm = (): void => {
      reportExpired();
      marked.confirm();
      for (const addition of additions) addition.confirm();
      for (const key of Object.keys(databases)) this.#backlogs.visit(key, this.#matchedAt);
      for (const id of catalog.databases.changedSince(
        this.#matched?.databases ?? catalog.databases,
      ))
        if (catalog.databases.get(id)?.placed !== this.#matched?.databases.get(id)?.placed)
          this.#backlogs.visit(keyOf(this.#cluster, id));
      if (isFirst)
        for (const key of Object.keys(manifest.databases))
          this.#backlogs.doubt(key, this.#matchedAt);
      this.#matched = catalog;
      this.#matchedAt = goalAt;
    };
    // The first object takes the name that a late upload of the previous writer would have.
    const mustOpen = this.#notices.isAnswerDue || this.#branches.isClosed;
    const isNew = bytes > 0 || isChanged || isFirst || mustOpen;
    const beginning = isFirst && this.#plan !== null ? beginningOf(this.#plan) : {};
    if (isNew) await this.#append({ ...change, ...beginning, databases, timeMs }, entries, confirm);
    else confirm();
    if (bytes >= OBJECT_BYTES || additions.some(({ hasMore }) => hasMore)) return 'full';
    return isNew ? 'written' : 'idle';
  }

  #collect(ready: readonly Ready[], change: CatalogChange): Batch {
    const databases = { ...change.databases };
    const batch: Batch = { databases, entries: new Map(), additions: [], bytes: 0 };
    for (const { key, take } of ready) {
      if (batch.bytes >= OBJECT_BYTES) break;
      const row = databases[key] ?? this.#log.manifest.databases[key];
      const archived = must(row, () => `The manifest lacks ${key}`);
      const addition = take(archived);
      batch.additions.push(addition);
      if (addition.change !== null) databases[key] = { ...archived, ...addition.change };
      if (addition.entries === null) continue;
      const { blocks, end } = addition.entries;
      const added = databases[key] ?? archived;
      if (isAsRestored(this.#log.manifest, added) && hasNoWrite(blocks))
        databases[key] = { ...added, unwrittenThrough: end.index };
      batch.entries.set(key, addition.entries);
      for (const { length } of blocks) batch.bytes += length;
    }
    return batch;
  }

  #append(
    step: Omit<Step, 'number' | 'afterMs' | 'cluster' | 'parts'>,
    entries: ReadonlyMap<string, Entries>,
    confirm: () => void,
  ): Promise<void> {
    const object = this.#log.encode({ ...step, cluster: this.#cluster }, entries);
    this.#pending = { object, confirm };
    return this.#flush();
  }

  async #flush(): Promise<void> {
    if (this.#pending === null) return;
    const { object, confirm } = this.#pending;
    await this.#log.append(object);
    this.#pending = null;
    confirm();
  }

  /** Leaves a notice in each branch that the new one follows or closes. */
  async #announce({ noticed }: ForkPlan): Promise<void> {
    const { archive, id: branch } = this.#taken;
    for (const { id, newest: number } of noticed) {
      // The writer of that branch also finds the closing in its next check.
      await putNotice(storeOfBranch(archive.store, id), { number, branch }).catch(
        nullIf(isExternal),
      );
    }
    this.#plan = null;
  }

  /** The record of a recovery stays while a repeated one could still take an open branch. */
  async #noteOwner(): Promise<void> {
    const { table } = this.#parts;
    const notes = await readNotes(table);
    const survived = survivedIn(notes);
    const keepsRecord = survived !== null && this.#branches.hasOpenBranch(survived.cluster);
    const earlier = predecessorsIn(notes).filter((cluster) => cluster !== this.#cluster);
    const predecessors = earlier.slice(-PREDECESSORS_MAX).join();
    const isForked = this.#log.manifest.fork !== undefined;
    const changes = [
      ...noted({ writer: this.#cluster, ...(isForked && { predecessors }) }),
      ...(keepsRecord ? [] : notedOwner(this.#cluster)),
      ...withoutNotes('next', 'forked'),
    ];
    const isOwner = notes.cluster === this.#cluster || keepsRecord;
    const isNoted =
      isOwner && notes.writer === this.#cluster && (notes.next ?? notes.forked) === undefined;
    if (!isNoted) await table.change(changes, STEP_MS);
    this.#isNoted = true;
  }

  /** Renews old bases, and removes from the manifest what has expired. */
  async #expire(timeMs: number): Promise<void> {
    const { manifest } = this.#log;
    const wornMs = this.#wornMs;
    for (const [key, archived] of Object.entries(manifest.databases))
      if (isWorn(archived, wornMs)) this.#backlogs.visit(key);
    this.#store.objects.noteBases(manifest);
    const databases = expired(manifest, this.#isOld);
    if (Object.keys(databases).length > 0) {
      await this.#append({ databases, timeMs }, new Map(), () => {});
      // Only log objects before a summary can be deleted.
      await this.#log.summarize();
    }
    this.#expireAt = this.#parts.clock.now() + Math.min(CLEAN_MS, this.#retentionMs / 8);
  }

  /** Acts on a check. Returns which unused bases may go, or null if nothing may. */
  async #mend(findings: Findings, timeMs: number): Promise<IsOld | null> {
    const { manifest } = this.#log;
    const { missingHead, missingBySpan } = findings;
    // First, because another writer also deletes objects.
    if (isOvertaken(findings, this.#log)) throw Outdated.by('objects');
    if (missingHead !== null) await this.#replaceHead(missingHead, timeMs);
    const { retired } = this.#parts.agent.catalog;
    const mayCopy = (key: string): boolean =>
      key === keyOf(this.#cluster, groupOf(key)) && retired.has(groupOf(key));
    const databases = damaged(manifest, findings, mayCopy);
    if (Object.keys(databases).length > 0) {
      this.#reportDamage(Object.values(databases), missingBySpan);
      await this.#append({ databases, timeMs }, new Map(), () => {
        for (const key of Object.keys(databases)) this.#backlogs.doubt(key);
      });
    }
    // What a damaged log no longer reaches may be of use to an operator, so it gets its retention.
    const keepsAll = manifest.repairedMs !== undefined && !this.#isOld(manifest.repairedMs);
    this.#blobs.check(findings.inventory.blobs, !keepsAll && !this.#backlogs.mayAdoptBlobs);
    if (keepsAll) return null;
    // A base that is being uploaded, or waits for its log object, is not in the manifest yet.
    const beforeMs = this.#backlogs.baseBegunMs - CLEAN_MS;
    return (begunMs) => begunMs < beforeMs && this.#isOld(begunMs);
  }

  /** Writes a summary, after which no reader needs `missing` to get the manifest. */
  async #replaceHead(missing: string, timeMs: number): Promise<void> {
    const { store } = this.output;
    const { agent, node } = this.#parts;
    this.#shared.onLoss(store.lackOf(missing));
    // The store may also have lost the objects that show a later writer.
    await agent.catchUp(STEP_MS);
    // Without the keys, the place may have another archive by now. A takeover finds that out.
    if (missing === store.keys.name || !node.isLeader)
      throw new Outdated('moved', store.lackOf(missing));
    await this.#append({ databases: {}, timeMs }, new Map(), () => {});
    await this.#log.summarize();
  }

  #reportDamage(databases: readonly Archived[], missingBySpan: Findings['missingBySpan']): void {
    for (const { name: database, spans } of databases.slice(0, REPORTED_MAX))
      for (const { id, point, end } of spans) {
        const missing = missingBySpan.get(id);
        if (missing === undefined) continue;
        const reason = this.output.store.lackOf(missing);
        const period = { from: momentText(point), to: momentText(end) };
        this.#shared.onLoss(reason);
        problemsOf(this.#parts.logger).raise({
          kind: 'archive-period-lost',
          subject: database,
          message: `The archive may have lost ${database} from ${period.from} to ${period.to}`,
          fields: { database, ...period, reason },
        });
      }
  }
}

function beginningOf({ fork, closed, start }: ForkPlan): Pick<Step, 'fork' | 'closed'> {
  return { fork: { ...fork, takenMs: start.sinceMs }, closed };
}
