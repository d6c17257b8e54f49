/** Reads the archive again and again while faults last, as if all disks had just been lost. */

import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import { messageOf } from '../../src/base/pure/errors.ts';
import { clusterOf, groupOf } from '../../src/cluster/archive/manifest.ts';
import type { Reader } from '../../src/cluster/archive/reader.ts';
import { chooseAll } from '../../src/cluster/archive/restore-cluster.ts';
import {
  type Choice,
  choose,
  groupsIn,
  type Keyed,
  rebuildFrom,
} from '../../src/cluster/archive/restore.ts';
import { LATEST, type Moment, momentText } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import { momentsOf, type States, sumOf } from './states.ts';
import type { Workload } from './workload.ts';

const PAUSE_MS = 3000;

/** A writer may need this long to notice that it has lost touch with a database or the catalog. */
const UNNOTICED_MS = 25_000;

/** Checks that the archive is intact at any time, gives right states, and keeps what it has had. */
export class Audit implements Workload {
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #draw: Draw;
  /** The groups as of the previous look. */
  #before: readonly Keyed[] = [];
  /** In how many looks in a row the writer has reported no lag. */
  #calmLooks = 0;

  constructor(cluster: Cluster, states: States) {
    [this.#cluster, this.#states, this.#draw] = [cluster, states, cluster.world.drawFor('audit')];
  }

  async run(): Promise<void> {
    const { world, bucket } = this.#cluster;
    while (world.isWorking && world.plan.hasArchive) {
      await world.sleep(PAUSE_MS);
      if (!bucket.isEmpty) await this.#look(2);
    }
  }

  async check(): Promise<void> {
    if (!this.#cluster.bucket.isEmpty) await this.#look(12);
  }

  async #look(count: number): Promise<void> {
    const { world, bucket } = this.#cluster;
    try {
      const reader = await bucket.read();
      const groups = groupsIn(reader.manifest);
      world.violate('archive', reader.damage ?? reader.warnings[0] ?? null);
      for (const group of groups) this.#checkEnds(group);
      for (const group of this.#before) this.#checkKept(group, groups);
      const known = new Set(this.#before.flatMap(({ spans }) => spans.map(({ id }) => id)));
      this.#before = groups;
      // A new base takes over the entries that arrived during its upload.
      for (const archived of groups)
        for (const span of archived.spans.slice(1).filter(({ id, log }) => log && !known.has(id))) {
          using pages = new PageFile(new MemoryDisk(), '/pages');
          await rebuildFrom(reader, { archived, span, moment: LATEST }, pages);
          world.count('archive bases renewed');
        }
      for (const group of this.#draw.shuffle(groups).slice(0, count))
        await this.#compare(reader, group);
      this.#checkAll(reader, groups);
      this.#checkLag(groups);
    } catch (error) {
      world.violate('archive', messageOf(error));
    }
  }

  #checkEnds({ key, spans, ending, endedMs }: Keyed): void {
    const { world, bucket } = this.#cluster;
    const { index = 0, sum } = this.#statesOf(key).at(-1) ?? {};
    // Entries that change no page may follow the seal.
    const own = this.#statesOf(key).findLast((one) => one.index <= (spans.at(-1)?.end.index ?? 0));
    if (ending !== null && endedMs === null) world.violate('archive', `${key} has ended too early`);
    if (ending === 'whole' && own?.sum !== sum && !this.#states.isPast(key))
      world.violate('archive', `${key} is said to be whole, but lacks entry ${index}`);
    const hasHole = spans.some(({ point }, at) => point.index > (spans[at - 1]?.end.index ?? NaN));
    if (hasHole && bucket.gaps === 0) world.violate('archive', `nobody reported the gap of ${key}`);
  }

  /** Nothing leaves the archive before its time. */
  #checkKept({ key, spans, endedMs }: Keyed, groups: readonly Keyed[]): void {
    const { world, bucket } = this.#cluster;
    const { archiveRetentionMs: retentionMs = Infinity } = bucket.settings;
    if (retentionMs < Infinity && this.#hasSkew) return;
    const oldestMs = world.clock.calendar() - retentionMs;
    const kept = groups.find((one) => one.key === key);
    for (const [at, { id, end }] of spans.entries()) {
      const next = spans[at + 1] ?? kept?.spans[0];
      // A base can be added after its group has ended.
      const untilMs = Math.min(next?.addedMs ?? endedMs ?? 0, endedMs ?? Infinity);
      const now = kept?.spans.find((one) => one.id === id);
      if (now === undefined ? untilMs > oldestMs + 1000 : now.end.index < end.index)
        world.violate('archive', `${key} has lost the span ${id} up to ${end.index}`);
    }
  }

  /** Each moment within a span can be restored, and any moment that can has the right state. */
  async #compare(reader: Reader, group: Keyed): Promise<void> {
    const { world } = this.#cluster;
    const { key, spans } = group;
    const alone = [[{ ...group, endedMs: null }]];
    for (const moment of momentsOf(this.#statesOf(key), this.#draw)) {
      let choice: Choice;
      try {
        choice = choose(alone, moment);
      } catch (error) {
        const { index } = moment;
        if (spans.some(({ point, end }) => point.index <= index && index <= end.index)) throw error;
        world.count('archived states lacking');
        continue;
      }
      using pages = new PageFile(new MemoryDisk(), '/pages');
      const found = { ...(await rebuildFrom(reader, choice, pages)), sum: sumOf(pages) };
      // The newest entries may not be uploaded yet, and a gap may begin within a millisecond.
      const { end } = choice.span;
      const isCut = choice.span === spans.at(-1) || moment.clockMs === end.clockMs;
      const last = isCut ? end.index : Infinity;
      const reached = { ...moment, index: Math.min(moment.index, last) };
      const wrong = this.#states.ofCluster(key).differenceOf(groupOf(key), reached, found);
      world.violate('archive', wrong && `it has ${key} at ${momentText(moment)} ${wrong}`);
      world.count('archived states compared');
    }
  }

  /** A cluster that is restored to a time gets each database that had a commit by then, once. */
  #checkAll(reader: Reader, groups: readonly Keyed[]): void {
    const { world } = this.#cluster;
    if (this.#hasSkew) return;
    const firsts = groups.filter(({ key, lineage }) => key === lineage);
    for (const first of firsts) {
      // A copy has the time of its source, and its first entry that of its creation.
      const created = this.#statesOf(first.key).find(({ index }) => index > first.begins);
      if (created === undefined || first.spans[0]?.point.index !== first.begins) continue;
      const moment: Moment = { ...LATEST, clockMs: created.clockMs };
      const chosen = attempt(() => [...chooseAll(reader, moment).databases.values()]);
      if (chosen === null || this.#states.isInherited(first.key)) continue;
      world.count('archived clusters compared');
      if (!chosen.some(({ archived }) => archived.lineage === first.lineage))
        world.violate('archive', `a restore to ${momentText(moment)} leaves out ${first.key}`);
      if (new Set(chosen.map(({ archived }) => clusterOf(archived.key))).size > 1)
        world.violate('archive', `a restore to ${momentText(moment)} mixes two clusters`);
    }
  }

  /** The writer must know how far the archive is behind. */
  #checkLag(groups: readonly Keyed[]): void {
    const { world, machines } = this.#cluster;
    const lags = machines.flatMap(({ running, lifetime }) => {
      const status =
        (lifetime?.time ?? 0) > world.now ? null : this.#cluster.bucket.statusOf(lifetime);
      return running !== null && status?.isWriter === true ? status : [];
    });
    const [writer] = lags;
    // A new writer needs a moment to find out, so only the second look counts.
    const isCalm = writer?.lagMs === 0 && lags.length === 1 && !this.#hasSkew;
    this.#calmLooks = isCalm ? this.#calmLooks + 1 : 0;
    if (this.#calmLooks < 2) return;
    for (const { key, spans, ending } of groups) {
      const next = this.#statesOf(key).find(({ index }) => index > (spans.at(-1)?.end.index ?? 0));
      const ageMs = world.now - (next?.seenMs ?? Infinity);
      if (ending === null && ageMs > UNNOTICED_MS)
        world.violate('archive', `the lag is 0, but ${key} lacks entry ${next?.index}`);
    }
  }

  #statesOf(key: string): ReturnType<States['of']> {
    return this.#states.ofCluster(key).of(groupOf(key));
  }

  get #hasSkew(): boolean {
    return this.#cluster.world.counts['fault clock'] !== undefined;
  }
}

/** A restore may be refused, because another database has a gap or has expired. */
function attempt<T>(run: () => T): T | null {
  try {
    return run();
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'not-kept') return null;
    throw error;
  }
}
