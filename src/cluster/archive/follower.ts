/** Finds out what the archive lacks of one database, and gets it ready for the next log object. */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Parts } from '../catalog/parts.ts';
import type { Archived, Base, End, Span } from './manifest.ts';
import { type Entries, entriesAfter, type Supply } from './supply.ts';

/**
 * A new base is written when the entries since the last one exceed this, and the database's size.
 */
const SPAN_BYTES = 268_435_456;

/** How many groups are woken or asked for at the same time, and how many bases are uploaded. */
const TASKS_MAX = { entries: 16, base: 4 };

/** The pause after a failed task, and after a new base that could not be made. */
const AGAIN_MS = 1000;
const RENEW_AGAIN_MS = 60_000;

/** What the followers of all databases share. */
export interface Shared {
  readonly parts: Parts;
  readonly supply: Supply;
  /** A base is also renewed when its first entries are this old, so that they can expire. */
  readonly spanMs: number;
  readonly running: Record<keyof typeof TASKS_MAX, number>;
  readonly onGap: (name: string, after: End) => void;
  readonly onFailure: (reason: string) => void;
}

/** What the next log object says about a database. */
export interface Progress {
  readonly change?: Pick<Archived, 'spans'> | Pick<Archived, 'ending'>;
  readonly entries?: Entries;
  /** Whether the archive then has all that this node knew of. */
  readonly isAll: boolean;
}

/** Follows one group, for as long as this node writes the archive. */
export class Follower {
  /** Since when the archive has lacked something, on the monotonic clock; null if it does not. */
  behindSince: number | null = null;
  /** When the base was begun that is not in the manifest yet, in Unix milliseconds. */
  baseSinceMs: number = Infinity;
  /** Set if the archive has entries that this cluster never had. Nothing may be written then. */
  refusal: QuorliteError | null = null;
  readonly #shared: Shared;
  readonly #group: GroupId;
  /** The log has no entry up to this index that the archive lacks. Null until that was checked. */
  #checked: number | null = null;
  #fetched: { readonly after: End; readonly entries: Entries } | null = null;
  /** An uploaded base. With `since`, it continues the last span, as of that log object. */
  #base: { readonly base: Base | null; readonly since: Since | null } | null = null;
  #hasGap = false;
  #renewAt = 0;
  readonly #isBusy = { entries: false, base: false };
  readonly #notBefore = { entries: 0, base: 0 };

  constructor(shared: Shared, group: GroupId) {
    [this.#shared, this.#group] = [shared, group];
  }

  /** Starts the work that is due, and returns whether `take` has something. It wakes no group. */
  look(archived: Archived, number: number): boolean {
    const span = archived.spans.at(-1);
    const { clock } = this.#shared.parts;
    if (archived.ending !== null) return false;
    if (this.#fetched?.after.digest !== span?.end.digest) this.#fetched = null;
    if (this.#base !== null || this.#fetched !== null) return true;
    if (span === undefined || this.#hasGap) {
      this.behindSince ??= clock.now();
      this.#startBase(span === undefined ? 'first' : 'latest', null);
      return false;
    }
    if (archived.endedMs === null && clock.now() >= this.#renewAt && this.#isWorn(span))
      this.#startBase(span.end, { number, bytes: span.bytes });
    const state = archived.endedMs === null ? this.#stateOf(span.end) : 'unknown';
    this.behindSince = state === 'same' ? null : (this.behindSince ?? clock.now());
    if (state === 'unknown') this.#startFetch(archived.name, span.end);
    return state === 'ahead';
  }

  /** Returns the next progress. If it does not reach the archive, it is found again. */
  take({ spans, endedMs }: Archived): Progress {
    const { node, clock } = this.#shared.parts;
    const span = spans.at(-1);
    if (this.#base !== null) {
      const { base, since } = this.#base;
      if (base === null) return { change: { ending: 'lost' }, isAll: true };
      const added = spanOf(base, Math.floor(clock.calendar()), since && span && { ...since, span });
      return { change: { spans: [...spans, added] }, isAll: false };
    }
    if (this.#fetched !== null) {
      const { entries } = this.#fetched;
      const isAll = entries.rest !== 'more';
      return entries.rest === 'ended'
        ? { entries, isAll, change: { ending: 'whole' } }
        : { entries, isAll };
    }
    const recorder = node.machines.get(this.#group)?.recorder ?? null;
    if (recorder === null || span === undefined || endedMs !== null) return { isAll: false };
    recorder.flush();
    const entries = entriesAfter(node.history, this.#group, span.end, recorder.last);
    if (entries.rest === 'gap' || entries.rest === 'other') this.#checked = null;
    return { entries, isAll: entries.rest === 'none' };
  }

  /** Reports that the archive has `progress`, which was taken at `takenAt`. */
  confirm({ change, isAll }: Progress, takenAt: number): void {
    if (change !== undefined && 'spans' in change)
      [this.#base, this.#hasGap, this.baseSinceMs] = [null, false, Infinity];
    this.#fetched = null;
    if (isAll) this.behindSince = change === undefined ? takenAt : null;
  }

  /** Compares this node's log with the archive's end. */
  #stateOf(end: End): 'same' | 'ahead' | 'unknown' {
    const { node } = this.#shared.parts;
    const { groups } = node.opened.host;
    const [machine, replica] = [node.machines.get(this.#group), groups.replica(this.#group)];
    if (replica === null) {
      const last = groups.closedLastIndex(this.#group);
      return last === end.index || last === this.#checked ? 'same' : 'unknown';
    }
    const last = machine?.recorder?.last;
    if (last === undefined || replica.isOutside || this.#checked === null) return 'unknown';
    // Another node may have supplied entries that this one has not applied yet.
    if (last.index > end.index) return 'ahead';
    // The other nodes may be writing without this one.
    if (replica.leadership.leader === null || replica.damaged) return 'unknown';
    if (last.digest === end.digest) this.#checked = machine?.applied ?? 0;
    return 'same';
  }

  #isWorn({ log, bytes, pageCount }: Span): boolean {
    const { parts, spanMs } = this.#shared;
    const isOld = log !== null && log.sinceMs < parts.clock.calendar() - spanMs;
    return isOld || bytes > Math.max(SPAN_BYTES, pageCount * PAGE_BYTES);
  }

  #startFetch(name: string, after: End): void {
    const { parts, supply, onGap } = this.#shared;
    this.#start('entries', async () => {
      const askedAt = parts.clock.now();
      const entries = await supply.entries(this.#group, after);
      const isNothing = entries.blocks.length === 0 && entries.rest === 'none';
      if (entries.rest === 'gap') onGap(name, after);
      else if (isNothing) this.behindSince = askedAt;
      else this.#fetched = { after, entries };
      this.#hasGap = entries.rest === 'gap';
      const machine = parts.node.machines.get(this.#group);
      const isSame = machine?.recorder?.last.digest === after.digest;
      this.#checked = isSame ? (machine?.applied ?? 0) : -1;
      return isNothing ? AGAIN_MS / 2 : 0;
    });
  }

  #startBase(at: End | 'first' | 'latest', since: Since | null): void {
    const { parts, supply } = this.#shared;
    this.#start('base', async () => {
      this.baseSinceMs = parts.clock.calendar();
      const base = await supply.base(this.#group, at);
      const hasEnded = !parts.agent.catalog.databases.has(this.#group);
      if (base === null && (since !== null || !hasEnded)) {
        if (since === null) throw new Error('no node can copy the database');
        // A base that a gap needs must not wait that long.
        this.#renewAt = parts.clock.now() + RENEW_AGAIN_MS;
        return 0;
      }
      this.#base = { base, since };
      return 0;
    });
  }

  /** Runs `task` unless too many are running. It resolves with the pause before the next one. */
  #start(kind: keyof typeof TASKS_MAX, task: () => Promise<number>): void {
    const { parts, running, onFailure } = this.#shared;
    const isEarly = parts.clock.now() < this.#notBefore[kind];
    if (this.#isBusy[kind] || isEarly || running[kind] >= TASKS_MAX[kind]) return;
    this.#isBusy[kind] = true;
    running[kind]++;
    const end = (pauseMs: number): void => {
      [this.#isBusy[kind], this.#notBefore[kind]] = [false, parts.clock.now() + pauseMs];
      running[kind]--;
    };
    task().then(end, (error: unknown) => {
      if (error instanceof QuorliteError && error.code === 'wrong-cluster') this.refusal = error;
      else onFailure(messageOf(error));
      end(kind === 'base' ? 5 * AGAIN_MS : AGAIN_MS);
    });
  }
}

/** The newest log object, and the size of the last span, when a new base was begun. */
interface Since {
  readonly number: number;
  readonly bytes: number;
}

/** Returns the span of a new base. It takes over the entries that `before` has got meanwhile. */
function spanOf(base: Base, addedMs: number, before?: (Since & { span: Span }) | null): Span {
  const { index, digest, clockMs } = base.point;
  const alone = { ...base, addedMs, end: { index, digest, clockMs }, log: null, bytes: 0 };
  const last = before?.span.log?.last ?? 0;
  if (!before || last <= before.number) return alone;
  const log = { first: before.number + 1, last, sinceMs: addedMs };
  return { ...alone, end: before.span.end, log, bytes: before.span.bytes - before.bytes };
}
