/** One node falls behind and catches up, while another changes volumes and databases. */

import { must } from '../../../src/base/pure/assert.ts';
import { CleanupStack } from '../../../src/base/pure/cleanup-stack.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import type { AttachScene } from '../attach/scene.ts';
import { type Program, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { RecoveryModel } from '../recovery/model.ts';
import { starve } from '../recovery/starve.ts';
import { readSubject, SUBJECTS, Subjects, VOLUMES } from '../recovery/subjects.ts';
import { commit } from '../recovery/volume.ts';
import { fileWith, upload as uploadOf } from '../rows.ts';
import { isFile } from './catch-ups.ts';
import { copyDisk } from './copies.ts';

/** What the node misses besides writes. */
export type MissedOperation = 'file load' | 'fork' | 'restore' | 'large commit' | 'undrop' | 'load';

/** How a node falls behind, and what happens meanwhile. */
export interface Lag {
  readonly missed?: MissedOperation;
  /** Whether the node is killed again while it catches up. */
  readonly isInterrupted?: boolean;
  /** How long the lag lasts after the last write. */
  readonly idleMs?: number;
}

const CAUSES = ['stop', 'kill', 'power', 'slow link', 'starve'] as const;

/** With these rates, the snapshots and blobs of a catch-up take seconds. */
const BYTES_PER_MS = [30, 100, 400];

const CAUGHT_UP_MS = 8000;

/** A volume and a database, and the node that will lag. Call `begin` first. */
export class LagScene implements Disposable {
  readonly scene: AttachScene;
  readonly worker: Machine;
  readonly laggard: Machine;
  readonly subjects: Subjects;
  readonly #taking: Disposable;

  constructor(scene: AttachScene) {
    const [worker, laggard] = scene.draw.shuffle(scene.hosts) as [Machine, Machine];
    this.scene = scene;
    this.worker = worker;
    this.laggard = laggard;
    this.subjects = new Subjects(scene, worker, new RecoveryModel(SUBJECTS));
    this.#taking = scene.model.allowTaking(...VOLUMES);
  }

  /** Makes the volume `shop` and the database `orders`, and lets all nodes catch up. */
  async begin(): Promise<void> {
    await this.subjects.step('shop');
    await this.subjects.step('orders');
    await this.subjects.write('shop', [commit('loaded.db')]);
    await this.work(1);
    await this.scene.pause(1500);
  }

  /** Writes an upload and rows of two SQLite files in turns, and rows of the database. */
  async work(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      await this.write(commit('a.db'), upload('large'), commit('b.db'), commit('a.db'));
      if (this.subjects.isCertain) await this.subjects.changeDatabase('orders', 'write');
    }
  }

  /** After an unknown outcome, the story does not know the files, and only lets time pass. */
  async write(...programs: readonly Program[]): Promise<void> {
    if (this.subjects.isCertain) await this.subjects.write('shop', programs);
    else this.scene.world.count('consistent: writes after an unknown outcome');
  }

  /** Gives all databases, also those of the volume, this window of history. */
  async keepHistoryFor(historyMs: number): Promise<void> {
    for (const { name } of this.#records())
      await this.scene.insist(this.worker, `configure ${name}`, ({ db }) =>
        db.databases.configure(String(name), { historyMs }),
      );
  }

  /** Lets the node fall behind, and catch up behind a slow link while the writes go on. */
  async lag({ missed, isInterrupted = false, idleMs = 0 }: Lag): Promise<void> {
    const { world, draw } = this.scene;
    const { laggard } = this;
    {
      using _behind = await this.#fallBehind();
      await this.work(draw.between(1, 3));
      if (missed !== undefined && this.subjects.isCertain) await this.#operate(missed);
      await this.work(draw.between(1, 3));
      await world.sleep(idleMs + draw.pick([0, 3000]));
    }
    {
      using _slow = this.#slowLinks(draw.pick(BYTES_PER_MS));
      laggard.start();
      const working = this.work(draw.between(0, 3));
      for (let left = isInterrupted ? draw.between(1, 4) : 0; left > 0; left--) {
        await world.sleep(draw.exponential(1500));
        laggard.crash(draw.pick(['kill', 'power'] as const));
        await world.sleep(draw.pick([10, 1000]));
        laggard.start();
      }
      await Promise.all([working, this.scene.pause(4000)]);
    }
    await world.sleep(CAUGHT_UP_MS);
  }

  /** Returns the groups of a part of the volume. */
  groupsOf(part: 'metadata' | 'files'): GroupId[] {
    return this.#records()
      .filter((one) => volumeOf(one) === 'shop' && isFile(one) === (part === 'files'))
      .map(({ id }) => id);
  }

  /** Keeps the entries of a part of the volume from the node, until the result is disposed. */
  starve(part: 'metadata' | 'files'): Disposable {
    const groups = this.groupsOf(part);
    return starve(this.laggard, (group) => groups.includes(group));
  }

  /**
   * Lets the worker lead the catalog and all databases. An operation waits for its new group on
   * these leaders, and no real fault keeps only that group's packets from a node.
   */
  async leadFromWorker(): Promise<void> {
    const { scene, worker } = this;
    await scene.leadCatalog(worker);
    for (const { name } of this.#records())
      await scene.insist(worker, `lead ${name}`, async ({ node }) => {
        const database = await node.databases.find(String(name));
        await database.transferLeadership(worker.id, 1000);
      });
  }

  /** Loads the database of one SQLite file. Nobody may hold the volume. */
  async loadFile(machine: Machine): Promise<void> {
    const file = this.#records().find(({ name }) => name?.includes('loaded') === true);
    const name = must(file?.name ?? undefined, () => 'loaded.db has no database');
    const rows = this.scene.draw.between(1, 50);
    await this.scene.insist(machine, `load ${name}`, ({ db }) =>
      db.databases.load(name, uploadOf(fileWith(rows))),
    );
  }

  /** Reads the volume's metadata through its log, and waits until the node has synced that. */
  async readMetadata(): Promise<void> {
    await this.scene.insist(this.laggard, 'read the metadata', ({ db }) =>
      db.database(metadataDatabaseOf('shop')).query('SELECT 1', [], { level: 'strong' }),
    );
    await this.scene.world.sleep(100);
  }

  /** Has the node's disk recovered as it is now, when the story has ended. */
  copyDisk(): void {
    copyDisk(this.scene.cluster, this.laggard);
  }

  [Symbol.dispose](): void {
    this.#taking[Symbol.dispose]();
  }

  async #fallBehind(): Promise<Disposable> {
    const { world, draw } = this.scene;
    // Beside a witness, a copy waits for the other voter for as long as that one answers.
    const hasWitness = world.plan.roles.includes('witness');
    const cause = draw.pick(CAUSES.filter((one) => one !== 'starve' || !hasWitness));
    world.note('script', `${this.laggard.id} falls behind: ${cause}`);
    if (cause === 'slow link') return this.#slowLinks(10);
    if (cause === 'starve') {
      await this.leadFromWorker();
      return starve(this.laggard, () => draw.percent(50));
    }
    if (cause === 'stop') await this.laggard.stop();
    else this.laggard.crash(cause);
    // The others may have to elect leaders.
    await world.sleep(3000);
    return new CleanupStack();
  }

  #slowLinks(bytesPerMs: number): Disposable {
    const { world, cluster } = this.scene;
    const limit = (rate: number): void => {
      for (const { number } of cluster.members.filter((one) => one !== this.laggard))
        world.network.conditions.limit(number, this.laggard.number, rate);
    };
    limit(bytesPerMs);
    return { [Symbol.dispose]: () => limit(Infinity) };
  }

  async #operate(missed: MissedOperation): Promise<void> {
    const { subjects } = this;
    switch (missed) {
      case 'load':
        return await subjects.changeDatabase('orders', 'load');
      case 'large commit':
        return await this.write(commit('a.db', 100_000));
      case 'fork':
        for (const one of ['stock', 'mail']) if (subjects.isCertain) await subjects.step(one);
        return;
      case 'restore': {
        const moment = await subjects.mark();
        await this.work(1);
        return await subjects.restore(['shop'], moment);
      }
      case 'undrop':
        return await this.#manage('drop and bring back shop', async (machine) => {
          await this.scene.ask(machine, 'drop', ({ management }) => management.drop('shop', false));
          await this.scene.insist(machine, 'undrop', async ({ node }) => {
            const { management } = (await node.application.share()).volumes;
            if ((await management.find('shop')) === null)
              await management.undrop({ volume: 'shop', id: null });
          });
        });
      case 'file load':
        return await this.#manage('load a file of shop', (machine) => this.loadFile(machine));
    }
  }

  /** Changes the volume while nobody holds it, and lets the next holder expect the result. */
  async #manage(what: string, change: (machine: Machine) => Promise<void>): Promise<void> {
    const { scene, worker } = this;
    scene.world.note('script', what);
    await scene.holderOf('shop')?.release();
    await change(worker);
    const files = await readSubject(scene, worker, 'shop');
    if (typeof files !== 'string' && files !== null) this.subjects.model.reset('shop', files);
    else throw new Error(`Cannot ${what}: it has ${files}`);
  }

  #records(): DatabaseRecord[] {
    const { databases } = this.scene.partsOf(this.worker).agent.catalog;
    return [...databases.values()].filter(({ name }) => name !== null);
  }
}
