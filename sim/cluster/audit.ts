/** Reads the archive again and again while faults last, as if all disks had just been lost. */

import { isDeepStrictEqual } from 'node:util';

import { MemoryDisk } from '../../src/base/disk/memory-disk.ts';
import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import { nullIf } from '../../src/base/system/failures.ts';
import { Archive } from '../../src/cluster/archive/branches/archive.ts';
import { type BranchId, closingOf, lineOf } from '../../src/cluster/archive/branches/records.ts';
import { chooseAll, momentIn, spanAt } from '../../src/cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../src/cluster/archive/holders.ts';
import { clusterOf, groupOf, type Manifest } from '../../src/cluster/archive/manifest.ts';
import type { Reader } from '../../src/cluster/archive/reader.ts';
import { rebuildFrom } from '../../src/cluster/archive/restore.ts';
import { DOUBTFUL, LATEST, type Moment, momentText } from '../../src/database/history/moment.ts';
import { PageFile } from '../../src/database/history/page-file.ts';
import type { Draw } from '../common/random.ts';
import { isOfLog } from './bucket.ts';
import type { Cluster } from './cluster.ts';
import { Health } from './health.ts';
import { checkEndedGroups } from './lacks.ts';
import { momentsOf, type States, sumOf } from './states.ts';
import type { Workload } from './workload.ts';

const PAUSE_MS = 3000;

/** A writer may need this long to notice that it has lost touch with a database or the catalog. */
const UNNOTICED_MS = 25_000;

/** What the archive had at one time, as of its log object `number`. */
interface Look {
  readonly atMs: number;
  readonly number: number;
  readonly groups: readonly Keyed[];
}

/** Checks that the archive is intact at any time, gives right states, and keeps what it has had. */
export class Audit implements Workload {
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #draw: Draw;
  readonly #health: Health;
  readonly #looks = new Map<BranchId, Look[]>();
  /** When each branch was last seen to be the newest, in Unix milliseconds. */
  readonly #lastMs = new Map<BranchId, number>();
  /** In how many looks in a row the writer has reported no lag. */
  #calmLooks = 0;

  constructor(cluster: Cluster, states: States) {
    [this.#cluster, this.#states, this.#draw] = [cluster, states, cluster.world.drawFor('audit')];
    this.#health = new Health(cluster);
  }

  async run(): Promise<void> {
    const { world, bucket } = this.#cluster;
    const losing = bucket.loseObjects();
    while (world.isWorking && world.plan.hasArchive) {
      await world.sleep(PAUSE_MS);
      await this.#look(2);
    }
    await losing;
  }

  async check(): Promise<void> {
    if (this.#cluster.world.plan.hasArchive) await this.#look(12);
  }

  async #look(count: number): Promise<void> {
    const { world, bucket } = this.#cluster;
    world.violate('archive', await this.#health.check());
    for (const branch of this.#looks.keys())
      if (branch !== bucket.branch)
        await this.#unlessLost(async () => {
          if (!(await this.#mayBeDeleted(branch))) await this.#lookAt(branch, count);
        });
    if (!bucket.isEmpty) await this.#unlessLost(() => this.#lookAt(bucket.branch, count));
  }

  async #lookAt(branch: BranchId, count: number): Promise<void> {
    const { world, bucket } = this.#cluster;
    const isLast = branch === bucket.branch;
    const looks = this.#looks.get(branch) ?? [];
    this.#looks.set(branch, looks);
    const reader = await bucket.read(branch);
    const groups = groupsIn(reader.manifest);
    for (const damage of [...reader.warnings, reader.damage])
      if (damage !== null && !bucket.explains(damage)) world.violate('archive', damage);
    for (const group of groups) this.#checkEnds(group);
    checkEndedGroups(world, this.#states, reader.manifest);
    const earlier = this.#lookToKeep(looks, reader.manifest);
    for (const group of earlier?.groups ?? []) this.#checkKept(group, groups);
    const before = looks.at(-1)?.groups ?? [];
    const known = new Set(before.flatMap(({ spans }) => spans.map(({ id }) => id)));
    looks.push({ atMs: world.now, number: reader.manifest.number, groups });
    if (isLast) this.#lastMs.set(branch, world.clock.calendar());
    else world.count('earlier branches judged');
    // A new base takes over the entries that arrived during its upload.
    for (const archived of groups)
      for (const span of archived.spans.slice(1).filter(({ id, log }) => log && !known.has(id)))
        await this.#unlessLost(async () => {
          using pages = new PageFile(new MemoryDisk(), '/pages');
          await rebuildFrom(reader, { archived, span, moment: LATEST }, pages);
          world.count('archive bases renewed');
        });
    for (const group of this.#draw.shuffle(groups).slice(0, count))
      await this.#unlessLost(() => this.#compare(reader, group));
    await this.#checkAll(branch, reader);
    // A writer knows of a loss only after its next check, which `Health` judges.
    if (isLast && reader.damage === null && this.#health.isLossOverdue) this.#checkLag(groups);
  }

  /** Whether an earlier branch is settled, and a retention has passed since it was the last. */
  async #mayBeDeleted(id: BranchId): Promise<boolean> {
    const { world, bucket } = this.#cluster;
    const { archiveRetentionMs: retentionMs = Infinity } = bucket.settings;
    if (retentionMs === Infinity) return false;
    const { branches } = await Archive.open(bucket.access);
    const branch = branches.find((one) => one.id === id) ?? { id, newest: 0, manifest: null };
    const settledMs = closingOf(branches, branch)?.settledMs ?? Infinity;
    const sinceMs = Math.max(world.clocks.earliestOf(settledMs), this.#lastMs.get(id) ?? 0);
    return settledMs < Infinity && sinceMs <= world.clock.calendar() - retentionMs + 1000;
  }

  /** Runs a check. Its reading may fail only for an object that the bucket has lost. */
  async #unlessLost(check: () => Promise<void>): Promise<void> {
    const { world, bucket } = this.#cluster;
    await check().catch((error: unknown) => {
      if (!bucket.explains(messageOf(error))) world.violate('archive', messageOf(error));
    });
  }

  /**
   * Returns the newest look whose content the archive must still have. It may have dropped the last
   * objects of a deposed writer, and whatever follows a lost part of its log.
   */
  #lookToKeep(looks: readonly Look[], { skipped = [] }: Manifest): Look | undefined {
    const { world, bucket } = this.#cluster;
    const lossAt = bucket.lastLossAt(isOfLog);
    const look = looks.findLast(
      ({ number, atMs }) =>
        atMs > lossAt && !skipped.some(({ after, through }) => after < number && number < through),
    );
    world.count(look === undefined ? 'archive looks without an earlier' : 'archive looks compared');
    return look;
  }

  #checkEnds({ key, spans, ending, endedMs }: Keyed): void {
    const { world, bucket } = this.#cluster;
    const { index = 0, sum } = this.#statesOf(key).at(-1) ?? {};
    // Entries that change no page may follow the seal.
    const own = this.#statesOf(key).findLast((one) => one.index <= (spans.at(-1)?.end.index ?? 0));
    if (ending !== null && endedMs === null) world.violate('archive', `${key} has ended too early`);
    if (ending === 'whole' && own?.sum !== sum && !this.#states.isPast(key))
      world.violate('archive', `${key} is said to be whole, but lacks entry ${index}`);
    const hasHole = spans.some(({ point }, at) => {
      const before = spans[at - 1];
      return before !== undefined && before.isDamaged !== true && point.index > before.end.index;
    });
    if (spans.some(({ isDamaged }) => isDamaged) && bucket.lost.size === 0)
      world.violate('archive', `${key} is said to be damaged, but no object was lost`);
    if (hasHole && bucket.gaps === 0) world.violate('archive', `nobody reported the gap of ${key}`);
  }

  /** Nothing leaves the archive before its time. */
  #checkKept({ key, spans, endedMs }: Keyed, groups: readonly Keyed[]): void {
    const { world, bucket } = this.#cluster;
    const { archiveRetentionMs: retentionMs = Infinity } = bucket.settings;
    const oldestMs = world.clock.calendar() - retentionMs;
    const kept = groups.find((one) => one.key === key);
    for (const [at, { id, end }] of spans.entries()) {
      const next = spans[at + 1] ?? kept?.spans[0];
      // A base can be added after its group has ended.
      const endsMs = [next?.addedMs ?? [], endedMs ?? []].flat();
      // A group that has ended and expired between two looks has shown no stamp of its end.
      const untilMs =
        endsMs.length === 0 ? 0 : Math.min(...endsMs.map((ms) => world.clocks.earliestOf(ms)));
      world.count('archived spans judged for their retention');
      const now = kept?.spans.find((one) => one.id === id);
      if (now === undefined ? untilMs > oldestMs + 1000 : now.end.index < end.index)
        world.violate('archive', `${key} has lost the span ${id} up to ${end.index}`);
    }
  }

  /** Each moment within a span can be restored, and any moment that can has the right state. */
  async #compare(reader: Reader, group: Keyed): Promise<void> {
    const { world } = this.#cluster;
    const { key, spans } = group;
    for (const moment of momentsOf(this.#statesOf(key), this.#draw)) {
      const span = spanAt(group, moment);
      if (span === null) {
        const { index } = moment;
        if (spans.some(({ point, end }) => point.index <= index && index <= end.index))
          world.violate('archive', `it refuses ${key} at index ${index}`);
        world.count('archived states lacking');
        continue;
      }
      const choice = { archived: group, span, moment };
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

  /** A cluster that is restored to the time at which a group got its name has that group. */
  async #checkAll(branch: BranchId, own: Reader): Promise<void> {
    const { world, bucket } = this.#cluster;
    const groups = groupsIn(own.manifest);
    const isWhole = ({ spans, begins, ending }: Keyed): boolean =>
      spans[0]?.point.index === begins && ending !== 'lost';
    // The new base after a damaged span may leave a gap.
    const hasGap =
      bucket.gaps > 0 || groups.some(({ spans }) => spans.some((one) => one.isDamaged));
    const mayRefuse = hasGap || !groups.every(isWhole) || world.clocks.mayBeWrong(0);
    const isDoubtOfClock = (error: unknown): boolean =>
      world.clocks.mayBeWrong(0) && messageOf(error).startsWith(DOUBTFUL);
    for (const group of this.#draw.shuffle(groups.filter(isWhole)).slice(0, 8)) {
      const { key, namedMs, renames, endedMs } = group;
      const { name, untilMs = endedMs } = renames[0] ?? { name: group.name };
      // The clocks of two leaders are not exactly equal, if one has its time from the others.
      const marginMs = world.clocks.anyIsWrong(0) ? 1000 : 0;
      if (namedMs === null || world.clocks.earliestOf(namedMs) !== namedMs) continue;
      const clockMs = namedMs + marginMs;
      if (clockMs + marginMs >= world.clocks.earliestOf(untilMs ?? world.clock.calendar()))
        continue;
      const asked = { ...LATEST, clockMs };
      const reader =
        this.#looks.size === 1
          ? own
          : await this.#openAt(asked, branch).catch(nullIf(isDoubtOfClock));
      if (reader === null) continue;
      const moment = momentIn(reader, asked, world.clock.calendar());
      const chosen = attempt(() => chooseAll(reader, moment).databases);
      // A later cluster may have had writes of that time, which the branch lacks.
      const isCut = !isDeepStrictEqual(reader.manifest.databases, own.manifest.databases);
      const what = `a restore of the cluster to ${momentText(moment)}`;
      world.count(`archived clusters ${typeof chosen === 'string' ? 'refused' : 'compared'}`);
      if (typeof chosen === 'string')
        world.violate('archive', mayRefuse || isCut ? null : `${what}: ${chosen}`);
      else if (chosen.get(name)?.archived.key !== key)
        world.violate('archive', `${what} does not have ${key} as ${name}`);
      else if (
        new Set([...chosen.values()].map(({ archived }) => clusterOf(archived.key))).size > 1
      )
        world.violate('archive', `${what} mixes two clusters`);
    }
  }

  /** Opens the branch that a restore to a time takes, if `branch` is a part of its past. */
  async #openAt(moment: Moment, branch: BranchId): Promise<Reader> {
    const { world, bucket } = this.#cluster;
    const archive = await Archive.open(bucket.access);
    const { branches } = archive;
    const heads = branches.filter((one) => lineOf(branches, one).some(({ id }) => id === branch));
    const head = heads.find(({ id }) => id === bucket.branch) ?? heads.at(-1);
    return await archive.read({ moment, nowMs: world.clock.calendar() }, head);
  }

  /** The writer must know how far the archive is behind. */
  #checkLag(groups: readonly Keyed[]): void {
    const { world, bucket } = this.#cluster;
    const lags = bucket.writers;
    const [writer] = lags;
    // A new writer needs a moment to find out, so only the second look counts.
    const isCalm = writer?.lagMs === 0 && lags.length === 1;
    this.#calmLooks = isCalm ? this.#calmLooks + 1 : 0;
    if (this.#calmLooks < 2) return;
    world.count('archive lags judged');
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
}

/** Returns the message of a refusal in place of a result. */
function attempt<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    if (error instanceof QuorliteError) return error.message;
    throw error;
  }
}
