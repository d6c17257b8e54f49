/** What the archive lacks of one database, and which work is due for it. Nothing here does I/O. */

import { must } from '../../base/pure/assert.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Archived, End, Span } from './manifest.ts';
import type { BaseAt, Entries, UploadedBase } from './sources.ts';

/** A base is renewed when the entries after it exceed this, and the size of the database. */
export const SPAN_BYTES = 268_435_456;

/** The writer's state for one group. Its entries and its next base proceed side by side. */
export interface Backlog {
  readonly entries: EntriesState;
  readonly base: BaseState;
}

/** What the writer knows about the entries that follow the end of the archive. */
export type EntriesState =
  /** The archive's end has not been compared with the group's log. */
  | { readonly kind: 'unchecked'; readonly askAt: number }
  /** It has. Up to `sameThrough`, this node's log has no entry that the archive lacks. */
  | { readonly kind: 'checked'; readonly askAt: number; readonly sameThrough: Index | null }
  /** They are being asked for, or their blobs are being uploaded. */
  | { readonly kind: 'asking' }
  /** `readAt` is when they were read, if they have waited for their blobs since. */
  | { readonly kind: 'fetched'; readonly entries: Entries; readonly readAt?: number }
  /** No node has them, so a new base must follow. */
  | { readonly kind: 'gap' };

/** The state of a base that is not in the manifest yet. `begunMs` is in Unix milliseconds. */
export type BaseState =
  | { readonly kind: 'none'; readonly copyAt: number; readonly renewAt: number }
  | { readonly kind: 'uploading'; readonly begunMs: number }
  | {
      readonly kind: 'uploaded';
      readonly begunMs: number;
      readonly base: UploadedBase;
      /** Set if the base is a state within the last span. */
      readonly renews: Renewal | null;
    }
  /** The group has ended, and no node can copy it. */
  | { readonly kind: 'lost' };

/** The newest log object, and the size of the last span, when a new base was begun. */
export interface Renewal {
  readonly number: number;
  readonly bytes: number;
}

/** What this node can tell about a group without waking it. */
export type LocalLog =
  | { readonly kind: 'asleep'; readonly lastIndex: Index }
  /** Other nodes have the group, and have reported this end of its log. */
  | { readonly kind: 'elsewhere'; readonly lastIndex: Index }
  /** The group is awake, but this node has no current state of it. */
  | { readonly kind: 'absent' }
  | {
      readonly kind: 'awake';
      /** The last entry of its history. `applied` also counts those that change nothing. */
      readonly last: Pick<End, 'index' | 'digest'> & { readonly ends?: boolean };
      readonly applied: Index;
      /** False if the other nodes may be writing without this one. */
      readonly isInTouch: boolean;
    };

/** What the next work depends on, besides the backlog. */
export interface Situation {
  readonly archived: Archived;
  readonly local: LocalLog;
  /** The monotonic clock. */
  readonly now: number;
  /** A base is renewed if its first entries were uploaded before this, so that they can expire. */
  readonly wornMs: number;
}

/** A piece of work. */
export type Work =
  /** Find out which entries follow, on any node. That wakes the group. */
  | { readonly kind: 'ask'; readonly after: End }
  | { readonly kind: 'copy'; readonly at: BaseAt }
  /** Put something into the next log object. */
  | { readonly kind: 'add'; readonly what: 'base' | 'fetched' | 'local' }
  /** Note that the archive lacks nothing. */
  | { readonly kind: 'complete'; readonly sameThrough: Index | null };

/** A group without a base in progress. */
export const NO_BASE: BaseState = { kind: 'none', copyAt: 0, renewAt: 0 };

/** A group that the writer has just learnt of. */
export const NEW_BACKLOG: Backlog = { entries: { kind: 'unchecked', askAt: 0 }, base: NO_BASE };

/** Returns the work that is due. Without `complete`, the archive may lack something. */
export function nextWork({ entries, base }: Backlog, situation: Situation): Work[] {
  const { archived, local, now, wornMs } = situation;
  const span = archived.spans.at(-1);
  if (base.kind === 'uploaded' || base.kind === 'lost') return [{ kind: 'add', what: 'base' }];
  const mayCopy = base.kind === 'none' && now >= base.copyAt;
  if (span === undefined) return mayCopy ? [{ kind: 'copy', at: 'first' }] : [];
  if (entries.kind === 'gap' || span.isDamaged === true)
    return mayCopy ? [{ kind: 'copy', at: 'latest' }] : [];
  const work = entriesWork(entries, span.end, situation);
  // No base can have a state within a transaction, and a node rebuilds all pages to find that out.
  const isInside = local.kind === 'awake' && local.last.ends === false;
  const renews = mayCopy && !isInside && now >= base.renewAt && isWorn(archived, wornMs);
  return renews ? [{ kind: 'copy', at: span.end }, ...work] : work;
}

/** A base is renewed a day after its first entries, or after half of a shorter retention. */
export const WORN_MS_MAX = 86_400_000;

/** Whether a group that still gets entries should have a new base. */
export function isWorn({ spans, endedMs }: Archived, wornMs: number): boolean {
  const span = spans.at(-1);
  if (span === undefined || span.log === null || endedMs !== null) return false;
  const bytesMax = Math.max(SPAN_BYTES, span.pageCount * PAGE_BYTES);
  // A time from a clock that was ahead must not put the renewal off.
  const isAhead = span.log.sinceMs > wornMs + 2 * WORN_MS_MAX;
  return span.log.sinceMs < wornMs || isAhead || span.bytes > bytesMax;
}

/** Returns the span of a new base. It takes over the entries that arrived during its upload. */
export function spanOf(
  { base: { runs: _runs, ...base }, renews }: Extract<BaseState, { kind: 'uploaded' }>,
  { spans }: Archived,
  addedMs: number,
): Span {
  const { index, digest, clockMs } = base.point;
  const alone = { ...base, addedMs, end: { index, digest, clockMs }, log: null, bytes: 0 };
  if (renews === null) return alone;
  const { log, end, bytes } = must(spans.at(-1), () => `The base ${base.id} renews no span`);
  if (log === null || log.last <= renews.number) return alone;
  const taken = { first: renews.number + 1, last: log.last, sinceMs: addedMs };
  return { ...alone, end, log: taken, bytes: bytes - renews.bytes };
}

function entriesWork(
  entries: Exclude<EntriesState, { kind: 'gap' }>,
  end: End,
  { archived, local, now }: Situation,
): Work[] {
  if (entries.kind === 'asking') return [];
  if (entries.kind === 'fetched') {
    // A new base may have moved the end meanwhile.
    const fits = entries.entries.after.digest === end.digest;
    return [fits ? { kind: 'add', what: 'fetched' } : { kind: 'ask', after: end }];
  }
  const ask: Work[] = now >= entries.askAt ? [{ kind: 'ask', after: end }] : [];
  if (archived.endedMs !== null || local.kind === 'absent') return ask;
  if (local.kind === 'elsewhere') {
    const sameThrough = entries.kind === 'checked' ? entries.sameThrough : null;
    const isSame = local.lastIndex === end.index || local.lastIndex <= (sameThrough ?? -1);
    return isSame ? [{ kind: 'complete', sameThrough }] : ask;
  }
  if (local.kind === 'asleep') {
    const sameThrough = entries.kind === 'checked' ? entries.sameThrough : null;
    const isSame = local.lastIndex === end.index || local.lastIndex === sameThrough;
    return isSame ? [{ kind: 'complete', sameThrough }] : ask;
  }
  if (entries.kind === 'unchecked') return ask;
  if (local.last.index > end.index) return [{ kind: 'add', what: 'local' }];
  if (!local.isInTouch) return ask;
  // Another node may have supplied entries that this one has not applied yet.
  const sameThrough = local.last.digest === end.digest ? local.applied : entries.sameThrough;
  return [{ kind: 'complete', sameThrough }];
}
