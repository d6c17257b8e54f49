/**
 * The states that a database has had, through all its groups, and which states of several
 * databases have existed together.
 *
 * Commits to different databases may overlap, so the order is partial: one commit *precedes*
 * another if a node had applied it before any node had the other in its log. A set of states has
 * existed if it lacks no commit that precedes one that it has.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import type { CommitLabel } from '../../../src/volume/tables/positions.ts';
import type { Commits, Committed, GroupLife, Tick } from './commits.ts';
import { ABSENT, type Content, EMPTY } from './contents.ts';
import type { DiskCopy } from './copies.ts';

/** A state of a database, from the commit that has made it to the next that programs can see. */
export interface Version {
  readonly group: GroupId;
  readonly index: number;
  /** The values of `Content.sum` during that time. */
  readonly sums: Set<number>;
  /** It has taken effect between these two. */
  readonly begunTick: Tick;
  readonly doneTick: Tick;
  readonly label: CommitLabel | null;
  /** When the operation was decided that has given it its group, or has dropped it. */
  readonly decidedTick: Tick;
  /** Whether that operation itself has made it. */
  readonly isFirst: boolean;
  /** The first commit that it lacks. */
  next: Version | null;
}

/** A drop that is in a node's log commits within this time, if it ever does. */
const DECIDED_MS = 30_000;

/** Knows the versions that a copy may have. */
export class Versions {
  readonly #copy: DiskCopy;
  readonly #recovered: Commits;

  /** `recovered` has the states that the recovery of the copy has gone through. */
  constructor(copy: DiskCopy, recovered: Commits) {
    this.#copy = copy;
    this.#recovered = recovered;
  }

  /** Returns the groups that had begun by the time of the copy, except those that were given up. */
  livesOf(isOwn: (record: DatabaseRecord) => boolean): GroupLife[] {
    const { commits, tick, catalog } = this.#copy;
    return [...commits.lives.values()]
      .filter(({ record, knownTick }) => knownTick < tick && isOwn(record))
      .filter(({ record, decidedTick }) => decidedTick < tick || catalog.databases.has(record.id))
      .sort((a, b) => Math.min(a.decidedTick, tick) - Math.min(b.decidedTick, tick));
  }

  /** Returns the versions of the database in these groups that have this content. */
  matching(lives: readonly GroupLife[], content: Content): Version[] {
    const all = lives.flatMap((life, at) => [
      ...this.#committedIn(life),
      ...this.#dropOf(life, lives[at + 1]),
    ]);
    let next: Version | null = null;
    for (const version of all.toReversed()) {
      version.next = next;
      if (next === null || version.doneTick <= next.doneTick) next = version;
    }
    const tails = lives.flatMap((life) => this.#uncommittedIn(life, all));
    return [...all, ...tails].filter(
      ({ sums, begunTick }) => sums.has(content.sum) && begunTick <= this.#copy.tick,
    );
  }

  /** Returns the state that the node's log gives a group at an index. */
  stateAt(group: GroupId, index: number): Committed | undefined {
    const states = [...this.#copy.commits.statesOf(group), ...this.#tailOf(group)];
    return states
      .filter(({ seen }) => seen.index <= index && this.#isBeforeCopy(group, seen.index))
      .sort((a, b) => a.seen.index - b.seen.index)
      .at(-1);
  }

  #isBeforeCopy(group: GroupId, index: number): boolean {
    return (this.#copy.commits.appendedTick(group, index) ?? 0) < this.#copy.tick;
  }

  #committedIn({ record, decidedTick, namedTick }: GroupLife): Version[] {
    const { commits, tick } = this.#copy;
    const states = commits.statesOf(record.id);
    const shared = { group: record.id, decidedTick, next: null };
    const first = record.begins === 0 ? EMPTY : states[0]?.content;
    if (first === undefined) return [];
    let { visibleSum } = first;
    let version: Version = {
      ...shared,
      index: record.begins,
      sums: new Set([first.sum]),
      begunTick: Math.min(decidedTick, tick),
      doneTick: namedTick,
      label: null,
      isFirst: true,
    };
    const versions = [version];
    for (const { seen, content, label, tick: appliedTick } of states) {
      if (content.visibleSum !== visibleSum) {
        const { index } = seen;
        const begunTick = commits.appendedTick(record.id, index) ?? appliedTick;
        // A load fills its group before it is decided, and may never take effect.
        const doneTick = Math.max(appliedTick, namedTick);
        version = { ...shared, index, sums: new Set(), begunTick, doneTick, label, isFirst: false };
        versions.push(version);
      }
      ({ visibleSum } = content);
      version.sums.add(content.sum);
    }
    return versions;
  }

  #dropOf(life: GroupLife, successor: GroupLife | undefined): Version[] {
    const { tick, atMs, hasCatalogTail } = this.#copy;
    const { record, closedTick, closedMs, endedTick } = life;
    const isInLog = closedTick < tick || (hasCatalogTail && closedMs < atMs + DECIDED_MS);
    if (!isInLog || successor?.decidedTick === closedTick) return [];
    const ticks = { begunTick: Math.min(closedTick, tick), doneTick: endedTick };
    const place = { group: record.id, index: Infinity, decidedTick: closedTick };
    const sums = new Set([ABSENT.sum]);
    return [{ ...place, ...ticks, sums, label: null, isFirst: true, next: null }];
  }

  /** A log may end with entries that never commit. Nobody has been told that they have failed. */
  #uncommittedIn({ record, decidedTick }: GroupLife, committed: readonly Version[]): Version[] {
    const group = record.id;
    return this.#tailOf(group).map(({ seen: { index }, content, label }) => ({
      group,
      index,
      sums: new Set([content.sum]),
      begunTick: this.#copy.commits.appendedTick(group, index) ?? 0,
      doneTick: Infinity,
      label,
      decidedTick,
      isFirst: false,
      next: committed.findLast((one) => one.group === group && one.index < index)?.next ?? null,
    }));
  }

  #tailOf(group: GroupId): Committed[] {
    const { commits, appended } = this.#copy;
    const digests = new Set(commits.statesOf(group).map(({ seen }) => seen.digest));
    return this.#recovered
      .statesOf(group)
      .filter(({ seen }) => seen.index <= (appended.get(group) ?? 0) && !digests.has(seen.digest));
  }
}

/** Takes one version of each list, so that all have existed together. Null if none have. */
export function findCut(
  lists: readonly (readonly Version[])[],
  taken: readonly Version[] = [],
): readonly Version[] | null {
  const list = lists[taken.length];
  if (list === undefined) return taken;
  for (const version of list.toReversed()) {
    if (taken.some((other) => lacksCause(version, other) || lacksCause(other, version))) continue;
    const cut = findCut(lists, [...taken, version]);
    if (cut !== null) return cut;
  }
  return null;
}

/** Returns a version as messages show it. */
export function versionText({ group, index }: Version): string {
  return index === Infinity ? `the drop of group ${group}` : `entry ${index} of group ${group}`;
}

/** Whether `older` lacks a commit that precedes `newer`. */
function lacksCause({ next }: Version, newer: Version): boolean {
  if (next === null) return false;
  // One transaction of the catalog decides all loads and drops of a restore.
  if (next.isFirst && next.decidedTick === newer.decidedTick && next.decidedTick < Infinity)
    return true;
  // The later of two commits that overlap may reach its leader first.
  const [lacked, had] = [next.label, newer.label];
  const isOvertaker =
    lacked !== null && lacked.metadataIndex === had?.metadataIndex && lacked.number > had.number;
  return next.doneTick < newer.begunTick && !isOvertaker;
}
