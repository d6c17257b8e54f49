/**
 * Does the work that `nextWork` asks for. A turn visits only the groups that are awake, or of which
 * the archive lacks something, so its cost does not grow with the number of databases.
 */

import { assert, must, unreachable } from '../../base/pure/assert.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { momentText } from '../../database/history/moment.ts';
import { hasRuns, NO_RUNS } from '../../database/state/runs.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { WorkState } from '../background/reports.ts';
import type { TaskQueue } from '../background/task-queue.ts';
import type { Losses } from '../control/losses.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import {
  type BaseState,
  type EntriesState,
  NEW_BACKLOG,
  nextWork,
  NO_BASE,
  spanOf,
  type Work,
} from './backlog.ts';
import { withNamedBlobs } from './blobs/entry-blobs.ts';
import { type ArchiveBlobUpkeep, NeedsBlobFormat } from './blobs/upkeep.ts';
import { localLogOf } from './local-log.ts';
import {
  type Archived,
  type End,
  groupOf,
  lastSpanOf,
  type Manifest,
  runsAfterEnd,
} from './manifest.ts';
import { Outdated } from './outdated.ts';
import { type BaseAt, type Entries, entriesAfter, type Sources } from './sources.ts';

/** The pauses after a question without news, after failures, and after a renewal without a base. */
const POLL_MS = 500;
const ASK_AGAIN_MS = 1000;
const COPY_AGAIN_MS = 5000;
const RENEW_AGAIN_MS = 60_000;

/** What outlasts one writer on a node. */
export interface Shared {
  readonly parts: Parts;
  readonly sources: Sources;
  readonly losses: Pick<Losses, 'send'>;
  /** The scheduler's queues. Tasks of an earlier writer may still run in them. */
  readonly queues: Readonly<Record<'ask' | 'copy', TaskQueue>>;
  readonly onGap: () => void;
  /** Whether the cluster is known to have had all that the archive has of a group. */
  readonly isContained: (group: GroupId) => boolean;
  readonly onLoss: (reason: string) => void;
  readonly onFailure: (error: unknown) => void;
}

/** What the next log object says about a group. */
export interface Addition {
  readonly change: Partial<Pick<Archived, 'spans' | 'ending' | 'runs'>> | null;
  readonly entries: Entries | null;
  /** Whether the next log object should follow at once. */
  readonly hasMore: boolean;
  /** Call it when the archive has the addition. Without that, it is made again. */
  readonly confirm: () => void;
}

/** A group that has something for the next log object. `take` gets its row in that object. */
export interface Ready {
  readonly key: string;
  readonly take: (archived: Archived) => Addition;
}

/** A group that may still get entries. */
interface Followed {
  readonly key: string;
  readonly group: GroupId;
  entries: EntriesState;
  base: BaseState;
  /** Since when the archive has lacked something, on the monotonic clock; null if it does not. */
  behindSince: number | null;
  /** When the archive was last found to have all of the group. */
  succeededAt: number | null;
  /** Why the last task has failed, or null. */
  error: string | null;
}

/** The backlogs of all groups, for as long as this node writes the archive. */
export class Backlogs {
  /** Set if the archive may have foreign entries, or has too old a format. It stops the writer. */
  refusal: QuorliteError | null = null;
  readonly #shared: Shared;
  readonly #manifest: Manifest;
  readonly #blobs: ArchiveBlobUpkeep;
  readonly #all = new Map<string, Followed>();
  /** The groups that the next turn visits. */
  readonly #active = new Set<Followed>();
  /** The groups of which the archive may lack more than the writes of the last moments. */
  readonly #doubted = new Set<Followed>();
  /** When the previous turn was. What a turn finds new may have waited since then. */
  #turnedAt: number;
  /** `Situation.wornMs` at that turn. */
  #wornMs = 0;

  constructor(shared: Shared, manifest: Manifest, blobs: ArchiveBlobUpkeep) {
    this.#blobs = blobs;
    this.#shared = shared;
    this.#manifest = manifest;
    this.#turnedAt = shared.parts.clock.now();
  }

  /** Since when the archive has lacked something of a database, or Infinity. */
  get behindSince(): number {
    let since = Infinity;
    for (const { behindSince } of this.#active) since = Math.min(since, behindSince ?? since);
    return since;
  }

  /** Yields the state of each database that still exists. */
  *states(): Generator<WorkState> {
    for (const { key, behindSince, succeededAt, error } of this.#all.values()) {
      const archived = this.#manifest.databases[key];
      if (archived?.endedMs === null)
        yield { database: archived.name, dueSince: behindSince, succeededAt, error };
    }
  }

  /** When the oldest base was begun that is not in the manifest yet, or Infinity. */
  get baseBegunMs(): number {
    let begunMs = Infinity;
    for (const { base } of this.#active)
      if ('begunMs' in base) begunMs = Math.min(begunMs, base.begunMs);
    return begunMs;
  }

  /**
   * Makes the next turn visit a group, if the manifest has it and it may still get entries.
   * Give `changedAt` if it may have changed before the previous turn.
   */
  visit(key: string, changedAt: number | null = null): void {
    if (this.#manifest.databases[key]?.ending !== null) return;
    const followed = this.#all.get(key) ?? {
      ...NEW_BACKLOG,
      key,
      group: groupOf(key),
      behindSince: null,
      succeededAt: null,
      error: null,
    };
    followed.behindSince ??= changedAt;
    this.#all.set(key, followed);
    this.#active.add(followed);
  }

  /** Whether the archive has caught up with every group since `doubt` was called for it. */
  get isWhole(): boolean {
    return this.#doubted.size === 0;
  }

  /** Whether a folder may yet name blobs that an earlier writer or attempt has uploaded. */
  get mayAdoptBlobs(): boolean {
    return this.#active.values().some(({ key, succeededAt, entries, error }) => {
      const isUnsettled = succeededAt === null || entries.kind === 'gap' || error !== null;
      return isUnsettled && this.#isFolder(key);
    });
  }

  /** Does what `visit` does, and makes `isWhole` wait for the group. */
  doubt(key: string, changedAt: number | null = null): void {
    this.visit(key, changedAt);
    const followed = this.#all.get(key);
    if (followed !== undefined) this.#doubted.add(followed);
  }

  /** Starts the work that is due. Returns what can be added, the longest waiting first. */
  turn(wornMs: number): Ready[] {
    const now = this.#shared.parts.clock.now();
    const ready: (Ready & { readonly since: number })[] = [];
    for (const followed of this.#active) {
      const { key, group } = followed;
      const archived = this.#manifest.databases[key];
      if (archived?.ending !== null) {
        this.#all.delete(key);
        this.#doubted.delete(followed);
        this.#active.delete(followed);
        continue;
      }
      const local = localLogOf(this.#shared.parts, group);
      const due = nextWork(followed, { archived, local, now, wornMs });
      const since = followed.behindSince ?? this.#turnedAt;
      followed.behindSince = since;
      for (const work of due)
        if (work.kind !== 'add') this.#start(followed, work);
        else ready.push({ key, since, take: (next) => this.#take(followed, work.what, next) });
      const isAtRest = due[0]?.kind === 'complete' && followed.base.kind === 'none';
      const isWatched = local.kind === 'asleep' || local.kind === 'elsewhere';
      if (isAtRest && isWatched) this.#active.delete(followed);
    }
    this.#turnedAt = now;
    this.#wornMs = wornMs;
    return ready.sort((a, b) => a.since - b.since);
  }

  #start(followed: Followed, work: Exclude<Work, { kind: 'add' }>): void {
    switch (work.kind) {
      case 'ask':
      case 'copy':
        this.#shared.queues[work.kind].submit(followed.group, () =>
          this.#perform(followed, work.kind),
        );
        return;
      case 'complete':
        this.#caughtUp(followed, null);
        if (followed.entries.kind === 'checked')
          followed.entries = { ...followed.entries, sameThrough: work.sameThrough };
        return;
      default:
        unreachable(work);
    }
  }

  /** Does a task when its turn has come. The archive may have moved on since it was submitted. */
  async #perform(followed: Followed, kind: 'ask' | 'copy'): Promise<boolean> {
    const archived = this.#manifest.databases[followed.key];
    if (archived?.ending !== null) return true;
    try {
      const local = localLogOf(this.#shared.parts, followed.group);
      const now = this.#shared.parts.clock.now();
      const due = nextWork(followed, { archived, local, now, wornMs: this.#wornMs });
      const work = due.find((one) => one.kind === kind);
      if (work?.kind === 'ask') await this.#ask(followed, archived.name, work.after);
      if (work?.kind === 'copy') await this.#copy(followed, archived, work.at);
      followed.error = null;
    } catch (error) {
      followed.error = messageOf(error);
      this.#fail(followed, error);
    }
    return followed.error === null;
  }

  async #ask(followed: Followed, database: string, after: End): Promise<void> {
    const { parts, sources } = this.#shared;
    const { clock } = parts;
    const askedAt = clock.now();
    followed.entries = { kind: 'asking' };
    try {
      const applied = await this.#appliedElsewhere(followed.group);
      const entries = await sources.entries(followed.group, after);
      if (entries.rest === 'gap') this.#noteGap(followed, database, after);
      else if (entries.blocks.length === 0 && entries.rest === 'none') {
        const local = localLogOf(this.#shared.parts, followed.group);
        const isSame = local.kind === 'awake' && local.last.digest === after.digest;
        const sameThrough = isSame ? local.applied : applied;
        followed.entries = { kind: 'checked', askAt: clock.now() + POLL_MS, sameThrough };
        this.#caughtUp(followed, askedAt);
      } else if (!this.#awaitsBlobs(followed, database, entries))
        followed.entries = { kind: 'fetched', entries };
    } catch (error) {
      followed.entries = { kind: 'unchecked', askAt: clock.now() + ASK_AGAIN_MS };
      throw error;
    }
  }

  #noteGap(followed: Followed, database: string, after: End): void {
    const { parts, onGap, isContained } = this.#shared;
    // A new base would hide that the disks were set back.
    if (!isContained(followed.group)) {
      this.refusal ??= new Outdated('moved', `${database} has yet to be compared with it`);
      followed.entries = { kind: 'asking' };
      return;
    }
    followed.entries = { kind: 'gap' };
    if (this.#isErased(followed)) return;
    onGap();
    const text = 'The archive has a gap: no node has the next entries. It gets a new copy';
    parts.logger.warn?.(text, { database, after: momentText(after) });
  }

  #isFolder(key: string): boolean {
    const archived = this.#manifest.databases[key];
    return archived !== undefined && metadataVolumeOf(archived.settings) !== null;
  }

  /** Returns whether entries name blobs. If so, they are `fetched` once the archive has those. */
  #awaitsBlobs(followed: Followed, database: string, found: Entries): boolean {
    const { clock } = this.#shared.parts;
    const entries = this.#isFolder(followed.key) ? withNamedBlobs(found) : found;
    const { blobs } = entries;
    if (blobs === undefined) return false;
    const readAt = clock.now();
    followed.entries = { kind: 'asking' };
    this.#detach(followed, async () => {
      try {
        await this.#blobs.storeEntries(followed.key, blobs);
        followed.entries = { kind: 'fetched', entries, readAt };
      } catch (error) {
        if (hasCode(error, 'not-kept')) return this.#noteGap(followed, database, entries.after);
        followed.entries = { kind: 'unchecked', askAt: clock.now() + ASK_AGAIN_MS };
        throw error;
      }
    });
    return true;
  }

  /** Lets a base count as `uploaded` once the archive has its blobs. */
  #completeBase(followed: Followed, uploaded: BaseState & { kind: 'uploaded' }, at: BaseAt): void {
    const { clock } = this.#shared.parts;
    if (uploaded.base.hasBlobs !== true) {
      followed.base = uploaded;
      return;
    }
    this.#detach(followed, async () => {
      const archived = this.#manifest.databases[followed.key];
      if (archived === undefined) return;
      try {
        await this.#blobs.storeBase(followed.key, uploaded.base);
        followed.base = uploaded;
      } catch (error) {
        followed.base = { kind: 'none', copyAt: clock.now() + COPY_AGAIN_MS, renewAt: 0 };
        // The nodes have deleted a file of that state meanwhile.
        if (!hasCode(error, 'not-kept')) throw error;
        if (at === 'first') await this.#copy(followed, archived, 'latest');
        else if (at === 'latest' && archived.endedMs !== null) this.#giveUp(followed, archived);
        else throw error;
      }
    });
  }

  /** An upload of blobs may take hours, so it holds no place in the queues of all databases. */
  #detach(followed: Followed, upload: () => Promise<void>): void {
    upload().catch((error: unknown) => {
      followed.error = messageOf(error);
      if (!this.#blobs.scope.isStopped) this.#fail(followed, error);
    });
  }

  /** Returns how far a group on other nodes is applied, with the entries that change nothing. */
  async #appliedElsewhere(group: GroupId): Promise<Index | null> {
    const access = this.#shared.parts.agent.accessTo(group);
    if (access === undefined || localLogOf(this.#shared.parts, group).kind !== 'elsewhere')
      return null;
    return await access.use(async (database) => {
      await database.caughtUp(STEP_MS);
      return database.status().commitIndex;
    });
  }

  async #copy(followed: Followed, archived: Archived, wanted: BaseAt): Promise<void> {
    // The first state of such a group is before the fork, and would hide the parent's later ones.
    const hasDiverged =
      this.#manifest.fork?.reason === 'divergence' && archived.inherited !== undefined;
    const at = wanted === 'first' && hasDiverged ? 'latest' : wanted;
    const { parts, sources } = this.#shared;
    const { clock, agent } = parts;
    const begunMs = clock.calendar();
    const { number } = this.#manifest;
    const renews = typeof at === 'string' ? null : { number, bytes: lastSpanOf(archived).bytes };
    followed.base = { kind: 'uploading', begunMs };
    try {
      this.#blobs.beginBase(followed.key);
      const base = await sources.base(followed.group, at);
      if (base !== null)
        this.#completeBase(followed, { kind: 'uploaded', begunMs, base, renews }, at);
      else if (renews !== null)
        followed.base = { kind: 'none', copyAt: 0, renewAt: clock.now() + RENEW_AGAIN_MS };
      else if (agent.catalog.databases.has(followed.group))
        throw new Error('no node can copy the database');
      else this.#giveUp(followed, archived);
    } catch (error) {
      followed.base = { kind: 'none', copyAt: clock.now() + COPY_AGAIN_MS, renewAt: 0 };
      throw error;
    }
  }

  /** Notes that no node can copy a group that has ended. */
  #giveUp(followed: Followed, { name }: Archived): void {
    const { parts, onGap } = this.#shared;
    followed.base = { kind: 'lost' };
    if (followed.entries.kind === 'gap' || this.#isErased(followed)) return;
    onGap();
    const text = 'The archive has a gap: no node has the content that was dropped or replaced';
    parts.logger.warn?.(text, { database: name });
  }

  /** Notes that the archive has all that a group had at `asOf`, or with null all that it has. */
  #caughtUp(followed: Followed, asOf: number | null): void {
    // The answer to an earlier question may arrive after a check has found damage.
    if (this.#manifest.databases[followed.key]?.spans.at(-1)?.isDamaged === true) return;
    followed.behindSince = asOf;
    followed.succeededAt = asOf ?? this.#shared.parts.clock.now();
    this.#doubted.delete(followed);
  }

  /** What the archive lacks of a group that was erased meanwhile is no fault. */
  #isErased({ group }: Followed): boolean {
    const { databases, retired } = this.#shared.parts.agent.catalog;
    return !databases.has(group) && !retired.has(group);
  }

  #fail(followed: Followed, error: unknown): void {
    if (error instanceof QuorliteError && error.code === 'wrong-cluster') this.refusal = error;
    else if (error instanceof NeedsBlobFormat) this.refusal ??= error;
    else if (!this.#isErased(followed)) this.#shared.onFailure(error);
  }

  #take(followed: Followed, what: 'base' | 'fetched' | 'local', archived: Archived): Addition {
    if (what === 'base') return this.#takeBase(followed, archived);
    const { entries: state } = followed;
    const readAt = state.kind === 'fetched' ? state.readAt : undefined;
    const takenAt = readAt ?? this.#shared.parts.clock.now();
    const entries = state.kind === 'fetched' ? state.entries : this.#readLocal(followed, archived);
    const confirm = (): void => {
      if (state.kind === 'fetched')
        followed.entries = { kind: 'checked', askAt: 0, sameThrough: null };
      if (entries?.blobs !== undefined) this.#blobs.onEntriesAdded(followed.key, entries.blobs);
      if (entries?.rest === 'none') this.#caughtUp(followed, takenAt);
      if (entries?.rest === 'ended') followed.behindSince = null;
    };
    const change = entries?.rest === 'ended' ? ({ ending: 'whole' } as const) : null;
    return { change, entries, hasMore: entries?.rest === 'more', confirm };
  }

  #readLocal(followed: Followed, archived: Archived): Entries | null {
    const { machines, history } = this.#shared.parts.node;
    // The same log object may be the first to say that the group has ended.
    if (archived.endedMs !== null) return null;
    const { group } = followed;
    const recorder = must(machines.get(group)?.recorder, () => `Group ${group} is not awake`);
    recorder.flush();
    const found = entriesAfter(history, group, lastSpanOf(archived).end, recorder.last);
    const entries = { ...found, runs: recorder.last.runs };
    if (entries.rest === 'gap' || entries.rest === 'other')
      followed.entries = { kind: 'unchecked', askAt: 0 };
    return this.#awaitsBlobs(followed, archived.name, entries) ? null : entries;
  }

  #takeBase(followed: Followed, archived: Archived): Addition {
    const { base } = followed;
    const confirm = (): void => {
      followed.base = NO_BASE;
      if (base.kind === 'uploaded') this.#blobs.onBaseAdded(followed.key, base.base);
      if (base.kind === 'lost') followed.behindSince = null;
      if (followed.entries.kind === 'gap') followed.entries = NEW_BACKLOG.entries;
    };
    if (base.kind === 'lost')
      return { change: { ending: 'lost' }, entries: null, hasMore: false, confirm };
    assert(base.kind === 'uploaded', () => `The base of ${followed.key} is ${base.kind}`);
    const added = spanOf(base, archived, Math.floor(this.#shared.parts.clock.calendar()));
    const spans = [...archived.spans, added];
    const runs = base.renews === null ? runsAfterEnd(archived, base.base.runs) : NO_RUNS;
    const change = hasRuns(runs) ? { spans, runs } : { spans };
    return { change, entries: null, hasMore: true, confirm };
  }
}
