import { must } from '../../../src/base/pure/assert.ts';
import { CleanupStack } from '../../../src/base/pure/cleanup-stack.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import { recoveryPathIn } from '../../../src/cluster/databases/recovery.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import type { AttachScene } from '../attach/scene.ts';
import { DATA, type Machine } from '../machine.ts';
import { drawRoom, interruptStart, recover } from '../recover.ts';
import { type RecoveryModel, type SubjectState, textOf } from './model.ts';
import { QuestionJudge } from './questions.ts';
import { starveWhile } from './starve.ts';
import { isOf, readSubject, SUBJECTS, Subjects, VOLUMES } from './subjects.ts';

/** Within this time, a node that gets all packets has synced a change. */
const SYNCED_MS = 300;

/** Within this time, a working archive has a change. */
export const ARCHIVED_MS = 6000;

/** The life of one cluster, up to the recovery of its survivor. Call `run` once. */
export class Era {
  readonly scene: AttachScene;
  readonly worker: Machine;
  readonly survivor: Machine;
  readonly subjects: Subjects;
  /** How many of the groups that appear from now on are starved. */
  newPercent = 0;
  /** A script's own checks of the recovered cluster. */
  readonly checks: (() => Promise<void>)[] = [];
  /** Whether the survivor gets no packets of a group now. */
  readonly #starved = new Map<GroupId, boolean>();
  /** The groups that were starved, and have not caught up since. */
  readonly #behind = new Set<GroupId>();
  readonly #historyCut = new CleanupStack();
  readonly #questions: QuestionJudge;

  constructor(scene: AttachScene, model: RecoveryModel) {
    const [worker, survivor] = scene.draw.shuffle(scene.hosts) as [Machine, Machine];
    this.scene = scene;
    this.worker = worker;
    this.survivor = survivor;
    this.subjects = new Subjects(scene, worker, model);
    this.#questions = new QuestionJudge(scene, survivor);
  }

  get starved(): GroupId[] {
    return [...this.#behind].filter((group) => this.#starved.get(group));
  }

  /** Recovers the survivor after `work`, and judges it. Returns whether the story can go on. */
  async run(work: (era: Era) => Promise<void>): Promise<boolean> {
    const { scene, survivor } = this;
    scene.world.isWorking = false;
    scene.world.hasLostEntries = true;
    using _taking = scene.model.allowTaking(...VOLUMES);
    {
      using _lag = starveWhile(survivor, (group) => this.#isStarved(group));
      this.#historyCut.use(scene.dropCalls(TOPIC.past, survivor));
      await work(this);
      if (survivor.running !== null) await this.settle();
      this.allowHistory();
    }
    return await this.#recover();
  }

  /** Lets the survivor fetch the history that it lacks. */
  allowHistory(): void {
    this.#historyCut.dispose();
  }

  starve(...groups: readonly GroupId[]): void {
    for (const group of groups) {
      this.scene.world.note('script', `starves ${group}`);
      this.#behind.add(group);
      this.#starved.set(group, true);
    }
  }

  /** Lets a group catch up, by a snapshot if the logs are short. */
  async feed(group: GroupId): Promise<void> {
    const { world } = this.scene;
    world.note('script', `feeds ${group}`);
    this.#starved.set(group, false);
    await world.sleep(3000);
  }

  /** Deletes the survivor's history of a group, as a lack of space does. */
  async prune(group: GroupId): Promise<void> {
    const { history } = this.scene.partsOf(this.survivor).node;
    await this.survivor.ask(() => Promise.resolve(history.giveUp(group, 'the disk is full')));
    // A checkpoint of any group makes the deletion durable.
    this.survivor.disk.keepNames(`${DATA}/history`, this.scene.world.now);
  }

  /** Lets the archive catch up, and get nothing later. */
  async stopArchive(): Promise<void> {
    const { cluster, world } = this.scene;
    // The leader of the catalog writes the archive, from its own copies.
    if (this.starved.length > 0) await this.scene.leadCatalog(this.worker);
    await world.sleep(ARCHIVED_MS);
    world.note('script', 'stops the archive');
    cluster.bucket.isReadOnly = true;
    for (const subject of SUBJECTS) this.subjects.model.onSafe(subject);
  }

  /** Waits for the survivor, and tells the model what it has whole. */
  async settle(): Promise<void> {
    await this.scene.world.sleep(SYNCED_MS);
    for (const group of this.#behind)
      if (this.#starved.get(group) === false && this.#hasCaughtUp(group))
        this.#behind.delete(group);
    for (const subject of SUBJECTS) {
      const groups = this.groupsOf(subject);
      const known = this.groupsOf(subject, this.survivor);
      const hasAll = groups.every((group) => known.includes(group) && !this.#behind.has(group));
      // A catalog that is behind may lack both the creation and the drop.
      const isWhole = groups.length > 0 ? hasAll : !this.#behind.has(CLUSTER_GROUP);
      if (isWhole) this.subjects.model.onCaughtUp(subject);
    }
  }

  /** Returns the groups that a subject has in a machine's catalog, oldest first. */
  groupsOf(subject: string, machine: Machine = this.worker): GroupId[] {
    return [...this.scene.partsOf(machine).agent.catalog.databases.values()]
      .filter((one) => one.name !== null && isOf(subject, volumeOf(one) ?? one.name))
      .map(({ id }) => id);
  }

  /** Whether the survivor has applied the last entry that any node has. */
  #hasCaughtUp(group: GroupId): boolean {
    const { clock } = this.scene.partsOf(this.survivor);
    const last = this.scene.states.of(group).at(-1);
    const isSynced = last !== undefined && last.seenMs <= this.scene.world.now - SYNCED_MS / 2;
    return isSynced && last.reachedBy.has(clock);
  }

  #isStarved(group: GroupId): boolean {
    if (this.#starved.has(group)) return this.#starved.get(group) === true;
    this.#starved.set(group, false);
    if (group !== CLUSTER_GROUP && this.scene.draw.percent(this.newPercent)) this.starve(group);
    return this.#behind.has(group);
  }

  async #recover(): Promise<boolean> {
    const { scene, survivor } = this;
    const { cluster, world } = scene;
    const { model } = this.subjects;
    const room = drawRoom(world, survivor, world.drawFor(`room at ${world.now}`));
    await recover(cluster, survivor);
    await this.#questions.judge();
    cluster.bucket.isReadOnly = false;
    await interruptStart(world, survivor);
    const hasEnded = (): boolean => ![...survivor.disk.files()].includes(recoveryPathIn(DATA));
    await scene.expectSoon('the recovery does not end', hasEnded);
    room[Symbol.dispose]();
    const states = new Map<string, SubjectState | string>();
    for (const one of SUBJECTS) states.set(one, await readSubject(scene, survivor, one));
    if (VOLUMES.every((volume) => states.get(volume) === null)) scene.model.forgetTenures();
    const reports = survivor.running?.node.databases.recoveryLosses ?? [];
    for (const broken of model.judge({ states, reports })) world.violate('restored', broken);
    for (const text of reports) world.count(`recovery: ${text.split(' ').slice(3, 5).join(' ')}`);
    for (const check of this.checks) await check();
    for (const [subject, state] of states) {
      if (typeof state === 'string' || (state !== null && !model.hasHad(subject, state)))
        return false;
      model.reset(subject, state);
      if (state !== null && VOLUMES.includes(subject)) await this.#checkPast(subject);
    }
    await this.#dismissLosses();
    return world.violations.length === 0;
  }

  /** The reports of this recovery must not count for the next. */
  async #dismissLosses(): Promise<void> {
    const { scene, survivor } = this;
    const { losses } = scene.partsOf(survivor).agent.catalog;
    for (const { id, message } of losses) {
      const stored = must(id, () => `No id: ${message}`);
      await scene.insist(survivor, 'dismiss', ({ node }) =>
        node.databases.dismissLoss(stored, 5000),
      );
    }
  }

  async #checkPast(volume: string): Promise<void> {
    const { model } = this.subjects;
    await this.subjects.goBack(this.survivor, volume);
    const found = await readSubject(this.scene, this.survivor, volume);
    if (typeof found !== 'string' && model.hasHad(volume, found)) model.reset(volume, found);
    else this.scene.world.violate('past', `${volume} has never had ${textOf(found)}`);
  }
}
