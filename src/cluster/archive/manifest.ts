/**
 * What an archive holds. Each log object describes one change of the manifest, and a summary has
 * the whole manifest as of one log object. docs/internals/formats.md describes the objects.
 */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Readings } from '../../base/pure/readings.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import type { Point } from '../../database/history/block.ts';
import {
  type Ancestry,
  ancestryOf,
  NO_RUNS,
  type Runs,
  runsAfter,
} from '../../database/state/runs.ts';
import { PREDECESSORS_MAX } from '../../replication/journal/lineage.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { Holder } from '../history/timeline.ts';
import type { Closings, Fork } from './branches/stored.ts';

/** The last of some entries. */
export type End = Omit<Point, 'settings'>;

/** A complete copy of a database, in the objects `base/ID-N`. */
export interface Base {
  readonly id: string;
  readonly point: Point;
  readonly pageCount: number;
  /** Whether one more object follows the pages, with the replies to requests with a key. */
  readonly hasReplies?: true;
  /** Whether a further object lists the blobs in which a volume's folder has extents. */
  readonly hasBlobs?: true;
}

/** A base, and the entries that follow it without a gap. */
export interface Span extends Base {
  /** When the base was added. */
  readonly addedMs: number;
  readonly end: End;
  /** The log objects that have the entries, and when the first was written; null if none has. */
  readonly log: { readonly first: number; readonly last: number; readonly sinceMs: number } | null;
  /** The stored size of the entries. */
  readonly bytes: number;
  /** Set when the writer has found an object missing or altered that the span may need. */
  readonly isDamaged?: true;
}

/** A group that is or was a database. */
export interface Archived extends Omit<Holder, 'namedMs' | 'order' | 'isReplaced'> {
  readonly lineage: string;
  /** When the archive learnt of the group. */
  readonly sinceMs: number;
  /** As in `Holder`, within its cluster. Release 0.3 wrote neither; see `holders.ts`. */
  readonly namedMs?: number;
  readonly order?: number;
  readonly settings: Partial<DatabaseSettings>;
  /** Set for the metadata of a volume whose files may be of different times; see `left-out.ts`. */
  readonly isLeftOut?: true;
  readonly spans: readonly Span[];
  /** The runs at the end of the last span. Release 0.8 does not write them. */
  readonly runs?: Runs;
  /** The state of a group that its cluster has had since before the branch began. */
  readonly inherited?: Ancestry;
  /** Set for a restored group whose entries up to this index have changed no page. */
  readonly unwrittenThrough?: number;
  /**
   * Null while entries may follow. `lost` if the last entries of an ended group were not found, and
   * `cut` if its cluster was lost before it had looked for them.
   */
  readonly ending: 'whole' | 'lost' | 'cut' | null;
}

/** Names one state of the catalog's facts; see `catalog-order.ts`. */
export interface FactsMark {
  readonly serial: number;
  readonly hash: string;
}

/** How many marks a manifest keeps. */
const MARKS_MAX = 64;

/** The content of an archive as of the log object `number`. */
export interface Manifest {
  number: number;
  /** When that object was written. */
  timeMs: number;
  /** The cluster that writes, and when it took the place of another one, or 0. */
  cluster: ClusterId | null;
  takenMs: number;
  /** The last clusters from which release 0.8 has taken this log over, and when. */
  replaced?: readonly { readonly cluster: ClusterId; readonly atMs: number }[];
  /** Where the branch begins. The first writer of a place has none. */
  fork?: Fork;
  closed?: Closings;
  /** The JSON document of each user. */
  users: readonly (readonly [name: string, document: string])[];
  /** The version of the application that has started last. Release 0.7 does not write it. */
  appVersion?: string | null;
  /** The newest marks, oldest first. Release 0.7 adds none, so the last may not fit the facts. */
  marks?: readonly FactsMark[];
  /** The readings of the nodes whose time has jumped, by incarnation, in any of the clusters. */
  clocks?: Readonly<Record<string, Readings>>;
  /** By cluster and group. */
  readonly databases: Record<string, Archived>;
  /** Where the log was restarted, in ascending order. */
  skipped?: readonly Skip[];
  /** When it was last restarted because it was damaged. */
  repairedMs?: number;
}

/** Numbers that are no part of the log. It goes on with the summary `through`. */
export interface Skip {
  readonly after: number;
  readonly through: number;
}

/** The entries of one database in one log object, as sealed blocks. */
export interface Part {
  readonly key: string;
  /** The log index that the archive had reached before. */
  readonly after: number;
  readonly end: End;
  /** The runs at `end`, if they are not those at `after`. */
  readonly runs?: Runs;
  /** The blobs to which the entries append, if any. */
  readonly blobs?: readonly BlobRef[];
  /** The place in the object, counted from the end of its header. */
  readonly offset: number;
  readonly bytes: number;
}

/** The header of a log object. Its `databases` take effect before its `parts`. */
export interface Step {
  readonly number: number;
  readonly timeMs: number;
  /** The time of the object before. Release 0.3 does not write it. */
  readonly afterMs?: number;
  readonly cluster: ClusterId;
  /** The cluster from which this object takes the log over. Only releases up to 0.8 do that. */
  readonly follows?: ClusterId;
  /** Set in the first object of a branch. `takenMs` is for the manifest. */
  readonly fork?: Fork & Pick<Manifest, 'takenMs'>;
  readonly closed?: Closings;
  readonly users?: Manifest['users'];
  readonly appVersion?: string | null;
  readonly mark?: FactsMark;
  /** The readings that have changed. */
  readonly clocks?: NonNullable<Manifest['clocks']>;
  /** Null removes a database. */
  readonly databases: Readonly<Record<string, Archived | null>>;
  readonly parts: readonly Part[];
  /** A copy of the header before, so that one damaged object hides no later one. Since 0.7. */
  readonly previous?: PlacedStep;
}

/** The header of a log object, and the offset at which it ends. */
export type PlacedStep = readonly [step: Step, end: number];

/**
 * A part, the log object that has it, and its offset from the start of that. With `copy`, the
 * summary has the part too, at that offset from the end of its header.
 */
export interface PlacedPart extends Part {
  readonly number: number;
  readonly copy?: number;
}

/** The header of a summary. */
export interface Summary {
  readonly manifest: Manifest;
  /** `parts` has those of all log objects after this one. */
  readonly since: number;
  readonly parts: readonly PlacedPart[];
}

/** Returns the manifest of an archive without objects. */
export function emptyManifest(): Manifest {
  return { number: 0, timeMs: 0, cluster: null, takenMs: 0, users: [], databases: {} };
}

/** Returns the key of a group in `Manifest.databases`. */
export function keyOf(cluster: ClusterId, group: GroupId): string {
  return `${clusterOf(cluster)}-${group}`;
}

/** Returns the part of a key, or of a cluster's id, that tells the clusters of an archive apart. */
export function clusterOf(key: string): string {
  return key.slice(0, 12);
}

/** Returns the group of a key. */
export function groupOf(key: string): GroupId {
  return Number(key.slice(key.indexOf('-') + 1));
}

/** Returns the span that gets the next entries of a group, which must have a base. */
export function lastSpanOf({ name, spans }: Archived): Span {
  return must(spans.at(-1), () => `The archive has no base of ${name}`);
}

/** Returns the ancestry of the last state that the archive has of a group. */
export function ancestryInArchive({
  spans,
  runs = NO_RUNS,
}: Pick<Archived, 'spans' | 'runs'>): Ancestry {
  const end = spans.at(-1)?.end;
  return end === undefined ? [] : ancestryOf({ ...end, runs });
}

/** Whether a group is known to have nothing but its restored content at the end of the archive. */
export function isAsRestored({ fork }: Pick<Manifest, 'fork'>, archived: Archived): boolean {
  const { inherited, begins, unwrittenThrough = begins, spans } = archived;
  if (fork?.reason !== 'restore' || inherited === undefined) return false;
  return spans.at(-1)?.end.index === unwrittenThrough;
}

/** Returns the runs after further entries of a group, which a node may not have `told`. */
export function runsAfterEnd(archived: Archived, told: Runs | undefined): Runs {
  const { runs = NO_RUNS } = archived;
  return told ?? (runs.id === null ? runs : runsAfter(ancestryInArchive(archived), null));
}

/** Returns `number`, or the first log object after the skipped numbers that include it. */
export function unskipped({ skipped = [] }: Pick<Manifest, 'skipped'>, number: number): number {
  const skip = skipped.find(({ after, through }) => after < number && number <= through);
  return skip === undefined ? number : skip.through + 1;
}

/** Returns the oldest log object or summary that a reader may need. */
export function firstNeededOf({ databases }: Manifest, summarized: number): number {
  let first = summarized;
  for (const { spans } of Object.values(databases))
    for (const { log } of spans) first = Math.min(first, log?.first ?? first);
  return first;
}

/** Returns the newest log object. It is `manifest.number`, unless the log has just restarted. */
export function lastWritten({ number, skipped }: Manifest): number {
  const skip = skipped?.at(-1);
  return skip?.through === number ? skip.after : number;
}

/** Returns what a part is sealed with. */
export function labelOf({ key, after, end }: Pick<Part, 'key' | 'after' | 'end'>): string {
  return `${key} ${after} ${end.index}`;
}

/** Applies the next log object. @throws {QuorliteError} `corrupt` if it does not fit */
export function advance(manifest: Manifest, step: Step): void {
  const { number, timeMs, cluster, follows, users, parts } = step;
  const { databases } = manifest;
  const spansOf = (key: string): readonly Span[] =>
    (step.databases[key] ?? databases[key])?.spans ?? [];
  // A late upload may follow an object that was lost, and then written anew.
  const isNext = (step.afterMs ?? manifest.timeMs) === manifest.timeMs;
  const isOwn = manifest.cluster === null || manifest.cluster === (follows ?? cluster);
  if (!isOwn || !isNext || parts.some(({ key, after }) => spansOf(key).at(-1)?.end.index !== after))
    throw new QuorliteError('corrupt', `two writers have written log object ${number}`);
  Object.assign(manifest, { number, timeMs, cluster, users: users ?? manifest.users });
  if (step.clocks !== undefined) manifest.clocks = { ...manifest.clocks, ...step.clocks };
  if (step.appVersion !== undefined) manifest.appVersion = step.appVersion;
  if (step.mark !== undefined)
    manifest.marks = [...(manifest.marks ?? []), step.mark].slice(-MARKS_MAX);
  if (step.closed !== undefined) manifest.closed = step.closed;
  if (step.fork !== undefined) {
    const { takenMs, ...fork } = step.fork;
    Object.assign(manifest, { takenMs, fork });
  }
  if (follows !== undefined) {
    const replaced = [...(manifest.replaced ?? []), { cluster: follows, atMs: timeMs }];
    manifest.replaced = replaced.slice(-PREDECESSORS_MAX);
    manifest.takenMs = timeMs;
  }
  for (const [key, archived] of Object.entries(step.databases))
    if (archived === null) Reflect.deleteProperty(databases, key);
    else databases[key] = archived;
  for (const { key, end, bytes, runs } of parts) {
    const archived = must(databases[key], () => `The manifest lacks ${key}`);
    const span = lastSpanOf(archived);
    const log = { first: number, sinceMs: timeMs, ...span.log, last: number };
    const spans = [
      ...archived.spans.slice(0, -1),
      { ...span, end, log, bytes: span.bytes + bytes },
    ];
    databases[key] = { ...archived, spans, ...(runs && { runs }) };
  }
}

/** Returns the changes that remove what only moments need for which `isOld` holds. */
export function expired(
  { databases }: Manifest,
  isOld: (stampMs: number) => boolean,
): Record<string, Archived | null> {
  const changes: Record<string, Archived | null> = {};
  for (const [key, archived] of Object.entries(databases)) {
    const first = archived.spans.findLastIndex(({ addedMs }) => isOld(addedMs));
    if (archived.endedMs !== null && archived.ending !== null && isOld(archived.endedMs))
      changes[key] = null;
    else if (first > 0) changes[key] = { ...archived, spans: archived.spans.slice(first) };
  }
  return changes;
}
