/** The everyday steps of the stories, and the moments at which the model judges. */

import { must } from '../../../src/base/pure/assert.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { isReadable } from '../../../src/cluster/archive/branches/read.ts';
import {
  type BranchId,
  lineOf,
  openIn,
  ROOT,
  writerOf,
} from '../../../src/cluster/archive/branches/records.ts';
import type { Draw } from '../../common/random.ts';
import { CHECK_MS } from '../bucket.ts';
import type { Cluster } from '../cluster.ts';
import type { Running } from '../machine.ts';
import type { World } from '../world.ts';
import { create, drop, write } from './contents.ts';
import { BranchModel, idsIn, type Mark, statesOf, type Survey, textOf } from './model.ts';
import { ArchiveReader } from './reader.ts';
import { Site, type Surroundings } from './site.ts';
import { Storage } from './storage.ts';

/** A writer pauses for up to 5 s after a failure, and looks at other branches every 4 s. */
const CAUGHT_UP_MS = 20_000;

const LOOK_MS = 1000;

/** Besides the retention, the deletion of a branch takes a few checks of the writer. */
const DELETION_MS = 40_000;

/** A story's clusters, their storage, and the model. Steps run one after another. */
export class BranchScene implements Surroundings {
  readonly cluster: Cluster;
  readonly world: World;
  readonly draw: Draw;
  readonly storage: Storage;
  readonly model: BranchModel;
  readonly reader: ArchiveReader;
  /** How many nodes a new or restored cluster has. */
  readonly size: number;
  production: Site;
  /** A clone or a drill that runs beside production. */
  side: Site | null = null;
  /** As in `runRecover`. */
  interruptionStepMs: number | null = null;
  /** As in `runRecover`. */
  isInstalled = false;
  #machines = 0;

  constructor(cluster: Cluster, size: number) {
    const { world } = cluster;
    world.isWorking = false;
    world.hasLostEntries = true;
    this.cluster = cluster;
    this.world = world;
    this.size = size;
    this.draw = world.drawFor('script');
    this.storage = new Storage(cluster);
    this.model = new BranchModel(world);
    this.reader = new ArchiveReader(world, this.storage);
    const past = this.model.begin(new Map([['main', []]]));
    this.production = new Site(this, { kind: 'new', size }, past);
  }

  readonly nextNumber = (): number => ++this.#machines;

  /** The clusters that take writes. */
  get serving(): Site[] {
    return [this.production, this.side ?? []].flat().filter(({ isHalted }) => !isHalted);
  }

  /** Writes once to each name, and creates it if need be. */
  async write(names: readonly string[], site: Site = this.production): Promise<void> {
    const { past } = site;
    for (const name of names) {
      const isMissing = !past.states.has(name);
      if (isMissing && !(await this.#change(site, `create ${name}`, (at) => create(at, name))))
        return;
      if (isMissing) past.states.set(name, []);
      const ids = this.model.nextState(past, name);
      const what = `write ${name} [${ids.join()}]`;
      if (!(await this.#change(site, what, (at) => write(at, name, ids)))) {
        if (site.first.running !== null) past.writes.delete(Number(ids.at(-1)));
        return;
      }
      past.states.set(name, ids);
      past.unproven.delete(name);
    }
    await this.mark();
  }

  async drop(name: string, erases: boolean): Promise<void> {
    const site = this.production;
    const what = `${erases ? 'erase' : 'drop'} ${name}`;
    if (!(await this.#change(site, what, (at) => drop(at, name, erases)))) return;
    this.model.onGivenUp(site.past.states.get(name) ?? []);
    site.past.states.delete(name);
    if (erases) for (const mark of this.model.marks) mark.isOwed = false;
    this.world.count(`branches: ${erases ? 'erasures' : 'drops'}`);
  }

  /** Gives a database's name to a fork of it, and erases the original. The rows stay the same. */
  async replaceByFork(name: string): Promise<void> {
    const site = this.production;
    const ids = must(site.past.states.get(name), () => `${name} is missing`);
    if (!(await this.#change(site, 'fork', ({ db }) => db.databases.fork(name, 'fork')))) return;
    site.past.states.set('fork', ids);
    await this.drop(name, true);
    if (!(await this.#change(site, 'rename', ({ db }) => db.databases.rename('fork', name))))
      return;
    site.past.states.delete('fork');
    site.past.states.set(name, ids);
  }

  async restart(): Promise<void> {
    this.world.note('operator', 'restarts production');
    this.production.crash(this.draw.pick(['kill', 'power'] as const));
    await this.production.start();
  }

  /**
   * Restarts with a new key before the old one, and then forgets the old one. A cluster that has
   * replaced another may be a trial, and so changes the key late, and not beside an open branch.
   */
  async changeKey(): Promise<void> {
    const { storage, world } = this;
    const key = String(Math.floor(world.now)).padStart(32, 'k');
    if (storage.keys.length === 0) return;
    storage.keys = [key, ...storage.keys];
    await this.restart();
    if (!(await this.settle())) return;
    const { branches } = await Archive.open(storage.access());
    const own = branches.find(({ id }) => id === this.production.branch);
    const cluster = writerOf(must(own, () => 'Production has no branch'));
    const foreign = branches.filter(
      (branch) => !lineOf(branches, branch).some((one) => writerOf(one) === cluster),
    );
    if (openIn(branches).some((branch) => foreign.includes(branch)))
      return world.count('branches: old keys kept');
    const opensAll = async (): Promise<boolean> =>
      (await Archive.open({ ...storage.access(), keys: [key] })).branches.every(isReadable);
    const endMs = world.now + (foreign.length === 0 ? 0 : DELETION_MS);
    while (world.now < endMs && !(await opensAll())) await world.sleep(LOOK_MS);
    storage.keys = [key];
    await this.survey();
    this.world.count('branches: changes of the key');
  }

  /** Notes what the clusters serve now. */
  async mark(isOwed = false): Promise<Mark | null> {
    const { world, production } = this;
    await world.sleep(20);
    if (production.isHalted) return null;
    const pasts = this.serving.map(({ past }) => past);
    const { states, unproven } = production.past;
    const proven = new Map([...states].filter(([name]) => !unproven.has(name)));
    const served = [proven, ...pasts.slice(1).map((past) => new Map(past.states))] as const;
    const awaited = new Set(isOwed ? [] : pasts);
    const mark = { clockMs: world.clock.calendar(), served, awaited, isOwed };
    this.model.marks.push(mark);
    await world.sleep(20);
    return mark;
  }

  /** Reads and judges all branches. */
  async survey(): Promise<Survey> {
    const survey = await this.reader.survey();
    const texts = [...survey.branches].map(([id, one]) => `${id}: ${textOf(statesOf(one))}`);
    this.world.note('archive', `present ${survey.present}; ${texts.join('; ')}`);
    this.model.judgeSurvey(survey, this.#contestedBranch);
    return survey;
  }

  /**
   * Repairs the storage, waits until the archive has what each cluster serves, and judges what
   * production reports. Returns false if production has halted instead.
   */
  async settle(withinMs: number = CAUGHT_UP_MS): Promise<boolean> {
    const { world, model, production } = this;
    this.storage.fault = null;
    await this.#await('archive', withinMs, (survey) => this.#lackIn(survey));
    for (const site of this.serving) model.onCaughtUp(site.past);
    await this.#await('reports', CAUGHT_UP_MS, (survey) =>
      production.isHalted
        ? null
        : model.complaintAbout(production.problems, production.past, survey),
    );
    if (production.isHalted) return false;
    production.isEstablished = true;
    if (production.problems.some(({ kind }) => kind === 'archive-branch'))
      world.count('branches: losses reported');
    await this.mark(!model.isContested);
    return true;
  }

  /** Reads some marked times through production's branch. Call it after `settle`. */
  async judgeTimes(count: number): Promise<void> {
    const branch = must(this.production.branch, () => 'Production has no branch');
    const known = this.model.marks.filter(({ awaited }) => awaited.size === 0);
    for (const mark of this.draw.shuffle(known).slice(0, count)) {
      const reading = await this.reader.readAt(branch, mark.clockMs, mark.served[0].keys());
      this.model.judgeTime(mark, reading);
    }
  }

  /** Dismisses so many of the losses that production reports now. */
  async dismiss(count: number): Promise<void> {
    const { model, production, world } = this;
    const { branches } = await this.survey();
    const losses = this.draw.shuffle(production.problems.filter(({ id }) => id !== undefined));
    for (const { kind, subject, id } of losses.slice(0, count)) {
      const reading = kind === 'archive-branch' ? branches.get(subject) : undefined;
      const ids = idsIn(statesOf(reading ?? new Map()));
      model.onGivenUp(ids.filter((one) => !production.past.writes.has(one)));
      await production.read(`dismiss ${kind} ${subject}`, ({ node }) =>
        node.databases.dismissLoss(Number(id), 5000),
      );
      world.count(`branches: dismissals of ${kind}`);
    }
  }

  /** Ends all mishaps, and dismisses their losses. Call it after `settle`. */
  async dismissAll(): Promise<void> {
    const { model, world } = this;
    this.endSide();
    // The writer finds what another cluster has added in its next check.
    if (model.isContested) await world.sleep(CHECK_MS + 2 * LOOK_MS);
    await this.dismiss(Infinity);
    await world.sleep(2 * LOOK_MS);
    model.onAllDismissed();
    await this.settle();
  }

  /** Lets the retention pass. If nothing is reported, only production's branch may be left. */
  async expire(): Promise<void> {
    const { world, model } = this;
    const isAlone = !model.mayReport && this.storage.fault === null && (await this.settle());
    world.note('operator', 'waits for the retention');
    await world.sleep(Number(world.plan.retentionMs));
    if (!isAlone) return await world.sleep(3 * CHECK_MS);
    await this.#await('expiry', DELETION_MS, () => {
      const stray = this.storage.strayBeside(this.production.branch);
      return stray === undefined ? null : `the object ${stray} stays`;
    });
    if (this.production.branch !== ROOT) world.count('branches: only the last branch left');
  }

  /** Switches the clone or the drill off for good. */
  endSide(): void {
    this.side?.crash('power');
    this.side = null;
  }

  /** Says whether production has halted, which needs a cause. */
  judgeHalt(): boolean {
    const { isHalted, isEstablished, halt } = this.production;
    if (isHalted && (isEstablished || !this.model.isContested))
      this.world.violate('running', `production has halted without a cause: ${halt}`);
    return isHalted;
  }

  /**
   * The branch that a clone shares with production, on a store without conditional uploads. One of
   * the two that has yet to upload may still go on in the other's branch.
   */
  get #contestedBranch(): BranchId | null {
    const { production, side, world } = this;
    if (side === null || side.isRestored || world.plan.bucket.conditions === 'obeys') return null;
    if (side.branch === production.branch || !side.hasUploaded) return production.branch;
    return production.hasUploaded ? null : side.branch;
  }

  /** Returns whether the change was made. Otherwise the cluster has halted. */
  async #change(site: Site, what: string, run: (at: Running) => Promise<void>): Promise<boolean> {
    if (site.isHalted) return false;
    const answer = await site.ask(what, run);
    if (answer.kind !== 'done') site.halt ??= `${what}: ${JSON.stringify(answer)}`;
    return answer.kind === 'done';
  }

  #lackIn({ branches }: Survey): string | null {
    for (const { past, branch, hasUploaded, first } of this.serving) {
      const reading = hasUploaded && branch !== null ? branches.get(branch) : undefined;
      if (reading === undefined) return `${first.id} uploads nothing`;
      const isWhole = reading.values().every((one) => one.kind === 'state' && !one.isEarlier);
      const found = textOf(statesOf(reading));
      const served = textOf(past.states);
      if (found !== served || !isWhole || reading.size !== past.states.size)
        return `${first.id} serves ${served}, and its branch has ${JSON.stringify([...reading])}`;
    }
    return null;
  }

  async #await(
    invariant: 'archive' | 'reports' | 'expiry',
    withinMs: number,
    complain: (survey: Survey) => string | null,
  ): Promise<void> {
    const { world } = this;
    const endMs = world.now + withinMs;
    let complaint: string | null;
    do {
      await world.sleep(invariant === 'expiry' ? 3 * LOOK_MS : LOOK_MS);
      complaint = this.storage.paths.size < 4 ? 'no archive' : complain(await this.survey());
    } while (complaint !== null && world.now < endMs);
    world.violate(invariant, complaint);
  }
}
