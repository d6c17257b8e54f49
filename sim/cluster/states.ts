/** Records every state that a database has had, to judge restores by. */

import { checksum } from '../../src/base/disk/crc.ts';
import { clusterOf } from '../../src/cluster/archive/manifest.ts';
import type { ClusterParts } from '../../src/cluster/databases/cluster-parts.ts';
import { NodeDatabases } from '../../src/cluster/databases/databases.ts';
import { isWithin, LATEST, type Moment } from '../../src/database/history/moment.ts';
import { Recorder } from '../../src/database/history/recorder.ts';
import { Sequence, type State } from '../../src/database/state/sequence.ts';
import { type BaseFile, DamagedPage, PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../src/sqlite/pages/first-page.ts';
import { PinnedPages } from '../../src/sqlite/pages/versioned-pages.ts';
import { PageVersions } from '../../src/sqlite/pages/versions.ts';
import type { Draw } from '../common/random.ts';
import type { Running } from './machine.ts';
import type { World } from './world.ts';

/** A committed state: the digest of its log, and a checksum of all its pages. */
export interface Seen {
  readonly index: number;
  readonly digest: string;
  readonly clockMs: number;
  readonly isSealed: boolean;
  /** The `survival` of each process that reached it. */
  readonly reached: (() => boolean)[];
  /** The clock of each process that has applied its entry, or has started the group from it. */
  readonly reachedBy: Set<object>;
  /** When a node first had it, in the time of the run. */
  readonly seenMs: number;
  readonly sum: number;
  /** The checksum of the file that a replica in a client has. */
  readonly plainSum: number;
}

/** Draws moments among `states`: the index of one, an index between two, and two times. */
export function momentsOf(states: readonly Seen[], draw: Draw): Moment[] {
  const later = states.slice(1);
  if (later.length === 0) return states.map(({ index }) => ({ ...LATEST, index }));
  const times = [0, 1].map((less) => draw.pick(later).clockMs - less);
  // The state with which a group begins has no exact time.
  // Where the clock has jumped, only the model of `eras/` knows what a time means.
  const isInOrder = later.every(({ clockMs }, at) => clockMs >= (states[at] as Seen).clockMs);
  const known = times.filter((clockMs) => isInOrder && clockMs >= (later[0] as Seen).clockMs);
  // The entry before such a state may be a part of its transaction.
  const distant = later.filter(({ index }, at) => index > (states[at] as Seen).index + 1);
  return [
    { ...LATEST, index: draw.pick(states).index },
    { ...LATEST, index: draw.pick(distant.length > 0 ? distant : later).index - 1 },
    ...known.map((clockMs) => ({ ...LATEST, clockMs })),
  ];
}

/** Whether no crash has undone a state. */
export function hasHappened({ reached }: Seen): boolean {
  return reached.some((survives) => survives());
}

/** Returns a checksum of all pages. */
export function sumOf(pages: BaseFile): number {
  return sumsOf(pages).sum;
}

function sumsOf(pages: BaseFile): Pick<Seen, 'sum' | 'plainSum'> {
  const bytes = new Uint8Array(pages.pageCount * PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++)
    pages.read(page, bytes, (page - 1) * PAGE_BYTES);
  const sum = checksum(bytes);
  if (bytes.length > 0) toPlain(bytes, true);
  return { sum, plainSum: checksum(bytes) };
}

/** The states of all groups, as the first node that reached each one had it. */
export class States {
  /** Called when the first node has reached a state. */
  onNew: (group: number, state: Seen, pages: BaseFile) => void = () => {};
  /** Called for each node that reaches a state, in its process. */
  onReached: (group: number, state: Seen) => void = () => {};
  /** Like `onReached`, for checks that run beside those of a story. */
  readonly observers: ((group: number, state: Seen, pages: BaseFile) => void)[] = [];
  #groups = new Map<number, Map<number, Seen>>();
  /** The last entries of transactions that a leader has given up, by their digests. */
  #abandoned = new Map<string, Moment>();
  /** The states of the clusters that have ended, by the beginning of their ids. */
  readonly #past = new Map<string, States>();
  readonly #parts = new WeakMap<object, ClusterParts>();

  /** How many clusters have ended. */
  get era(): number {
    return this.#past.size;
  }

  /** Returns the states of a group, oldest first. */
  of(group: number): Seen[] {
    const all = [...(this.#groups.get(group)?.values() ?? [])];
    return all.filter(hasHappened).sort((a, b) => a.index - b.index);
  }

  /** Returns a test of whether a file with this checksum is a state of now, or of a later time. */
  fromNow(): (plainSum: number) => boolean {
    const newest = new Map([...this.#groups].map(([id, all]) => [id, Math.max(...all.keys())]));
    return (sum) =>
      [...this.#groups].some(([id, all]) =>
        [...all.values()].some(
          ({ index, plainSum }) => plainSum === sum && index >= (newest.get(id) ?? 0),
        ),
      );
  }

  /** Says how `found` differs from the state of a group at `moment`, or returns null. */
  differenceOf(
    group: number,
    moment: Moment,
    found: Pick<Seen, 'index' | 'digest' | 'sum'>,
  ): string | null {
    const within = this.of(group).filter((one) => isWithin(one, moment));
    const [last, own] = [within.at(-1), within.find(({ index }) => index === found.index)];
    if (last === undefined && found.index === 0 && found.sum === 0) return null;
    // A checkpoint after an abandoned transaction has its last index, and the pages from before it.
    const abandoned = this.#abandoned.get(found.digest);
    const isAbandoned = abandoned?.index === found.index && isWithin(abandoned, moment);
    if (isAbandoned && last !== undefined && last.index < found.index)
      return found.sum === last.sum ? null : 'with other pages';
    // Entries that change no page may follow a seal, and not every node gets them.
    if (own === undefined || (own !== last && !own.isSealed))
      return `as entry ${found.index} instead of ${last?.index}`;
    return found.sum === last?.sum && found.digest === own.digest ? null : 'with other pages';
  }

  /** Returns the states of the cluster to which a key of the archive belongs. */
  ofCluster(key: string): States {
    return this.#past.get(clusterOf(key)) ?? this;
  }

  /** Whether a key of the archive belongs to a cluster that has ended. */
  isPast(key: string): boolean {
    return this.ofCluster(key) !== this;
  }

  /** Whether a process has applied every entry of a group, and so has all its history. */
  hasApplied(running: Running, group: number): boolean {
    const { clock } = this.partsOf(running);
    return this.of(group).every(({ reachedBy }) => reachedBy.has(clock));
  }

  /** Returns the inner parts of a node that has entered its cluster. */
  partsOf({ node }: Running): ClusterParts {
    return this.#parts.get(node.databases) as ClusterParts;
  }

  /** Notes the end of a cluster. The next one uses the same group ids, and may keep the groups. */
  end(cluster: string, keepsGroups: boolean): void {
    const past = new States();
    past.#groups = new Map([...this.#groups].map(([group, states]) => [group, new Map(states)]));
    past.#abandoned = this.#abandoned;
    this.#past.set(clusterOf(cluster), past);
    if (!keepsGroups) this.#groups = new Map();
  }

  /** Records the states that are reached while `counts` holds. Returns a function that ends it. */
  watch(world: World, counts: () => boolean): () => void {
    const [recorder, versions] = [Recorder.prototype, PageVersions.prototype];
    const [take, begin] = [Reflect.get(recorder, 'take'), Reflect.get(recorder, 'begin')];
    const commit = Reflect.get(versions, 'commit');
    const committed: PageVersions[] = [];
    const note = ({ group, main }: Recorder, state: State, pages: BaseFile): void => {
      if (!counts()) return;
      const reachedBy = new Set([main.place.clock]);
      const reached = [world.events.survival()];
      const isSealed = state.header?.isSealed === true;
      this.#note(group, { ...state, seenMs: world.now, isSealed, reached, reachedBy }, pages);
    };
    const [databases, parts] = [NodeDatabases.prototype, this.#parts];
    const enter = Reflect.get(databases, 'enter');
    databases.enter = function (this: NodeDatabases, ...given): ReturnType<typeof enter> {
      const entered = enter.apply(this, given);
      parts.set(this, entered);
      return entered;
    };
    const [sequence, abandoned] = [Sequence.prototype, this.#abandoned];
    const abandon = Reflect.get(sequence, 'abandon');
    sequence.abandon = function (this: Sequence): void {
      const { digest, index, clockMs } = this.last;
      abandoned.set(digest, { index, clockMs });
      abandon.call(this);
    };
    versions.commit = function (this: PageVersions, version: number): void {
      committed[0] = this;
      commit.call(this, version);
    };
    recorder.take = function (this: Recorder, entry, state): void {
      take.call(this, entry, state);
      if (!state.ends) return;
      const pages = new PinnedPages(committed[0] as PageVersions, { cancelled: false });
      note(this, state, pages);
      pages.release();
    };
    recorder.begin = function (this: Recorder, state): void {
      begin.call(this, state);
      note(this, state, this.main);
    };
    return () => {
      Object.assign(recorder, { take, begin });
      Object.assign(versions, { commit });
      Object.assign(sequence, { abandon });
      Object.assign(databases, { enter });
    };
  }

  #note(group: number, state: Omit<Seen, 'sum' | 'plainSum'>, pages: BaseFile): void {
    const { index, digest, clockMs, seenMs, isSealed, reached, reachedBy } = state;
    const states = this.#groups.get(group) ?? new Map<number, Seen>();
    this.#groups.set(group, states);
    try {
      const known = states.get(index);
      if (known !== undefined && hasHappened(known)) known.reached.push(...reached);
      else
        states.set(index, {
          index,
          digest,
          clockMs,
          seenMs,
          isSealed,
          reached,
          reachedBy,
          ...sumsOf(pages),
        });
      const seen = states.get(index) as Seen;
      if (seen !== known) this.onNew(group, seen, pages);
      this.onReached(group, seen);
      for (const observe of this.observers) observe(group, seen, pages);
      for (const clock of reachedBy) seen.reachedBy.add(clock);
    } catch (error) {
      // Another node records the state.
      if (!(error instanceof DamagedPage)) throw error;
    }
  }
}
