import { AssertionError, must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { type BlobRef, storedAt } from '../../../src/database/blobs/format.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { directoryOf } from '../../common/mounted-disk.ts';
import type { Cluster } from '../cluster.ts';
import { Faults } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import type { VolumeApplication } from '../volume/application.ts';
import { exportedFolder } from '../volume/exported.ts';
import { VOLUME } from '../volume/folders.ts';
import type { VolumeInstance } from '../volume/instance.ts';
import { collect, type VolumeOperator } from '../volume/restores.ts';
import { startIdle } from '../volume/scripted-application.ts';
import { blobFilesOf, type BlobModel, type LiveNode } from './model.ts';
import type { Program } from './programs.ts';
import { BlobWatch } from './watch.ts';

/** The name of the folder's database. */
export const FOLDER: string = metadataDatabaseOf(VOLUME);

/** How long the nodes may take to fetch or to delete blobs. */
const SOON_MS = 60_000;

/** Dead rows are deleted once a minute. */
const TIDY_MS = 150_000;

/** What happens to the file of a blob. */
export type BlobDamage = 'content' | 'header' | 'deleted';

interface SceneParts {
  readonly states: States;
  readonly faults: Faults;
  readonly watch: BlobWatch;
  readonly application: VolumeApplication;
}

/** The steps of the stories about blobs. Each new tenure reads all files, and compares them. */
export class BlobScene extends ScriptSteps {
  readonly watch: BlobWatch;
  readonly model: BlobModel;
  readonly operator: VolumeOperator;
  readonly #application: VolumeApplication;

  /** Starts the application, and then the faults of the plan. */
  static async start(cluster: Cluster, states: States): Promise<BlobScene> {
    const watch = new BlobWatch(cluster, states);
    const application = await startIdle(cluster);
    cluster.world.isWorking = true;
    return new BlobScene(cluster, { states, watch, application, faults: new Faults(cluster) });
  }

  constructor(cluster: Cluster, { states, faults, watch, application }: SceneParts) {
    super(cluster, states, faults);
    this.watch = watch;
    this.model = watch.model;
    this.operator = must(application.operator, () => 'The plan has no restores');
    this.#application = application;
  }

  /** The members that have the files. */
  get holders(): Machine[] {
    return this.cluster.members.filter(({ role }) => role !== 'witness');
  }

  async active(): Promise<Machine> {
    return (await this.copy()).parts.machine;
  }

  /** Returns a member with the files on which the application does not run. */
  async passive(): Promise<Machine> {
    const active = await this.active();
    return this.draw.pick(this.holders.filter((one) => one !== active));
  }

  /** Returns the present group of the folder's database. */
  async group(): Promise<GroupId> {
    return (await this.copy()).parts.store.metadata.id;
  }

  /** Runs programs in turn. Only the end of its tenure may interrupt one. */
  async run(...programs: readonly Program[]): Promise<void> {
    const { world, draw } = this;
    for (const program of programs) {
      const copy = await this.copy();
      const { machine } = copy.parts;
      const idle = must(copy.idle, () => 'The copy is busy');
      const outcome = await Promise.race([
        machine.ask(() => idle.perform((recording) => program(recording, draw))),
        world.sleep(2 * SOON_MS),
      ]);
      if (outcome === undefined) throw new Error(`A call on ${machine.id} does not return`);
      world.note('program', `${outcome.kind} on ${machine.id}`);
      world.count(`blobs: program ${outcome.kind}`);
      if (outcome.kind === 'error' && (copy.isRunning || outcome.error instanceof AssertionError))
        world.violate('volume', messageOf(outcome.error));
    }
  }

  /** Returns a time between the calls so far and all later ones. */
  async moment(): Promise<number> {
    await this.world.sleep(100);
    return this.world.clock.calendar() - 50;
  }

  /** Ends the tenure, so that the next one reads all files. */
  async reread(): Promise<void> {
    const copy = await this.copy();
    copy.stop(0);
    await this.expect(() => (copy.isRunning ? 'the term does not end' : null));
    await this.copy();
  }

  async setHistory(historyMs: number): Promise<void> {
    await this.insist(await this.active(), `keep ${historyMs} ms`, ({ db }) =>
      db.databases.configure(FOLDER, { historyMs }),
    );
  }

  /** Makes a machine the leader of the folder's database. */
  async lead(machine: Machine): Promise<void> {
    await this.insist(machine, 'lead the folder', async ({ node }) =>
      (await node.databases.find(FOLDER)).transferLeadership(machine.id, 1000),
    );
  }

  /** Writes a checkpoint on each running node, and shortens its log. */
  async compact(): Promise<void> {
    for (const { machine } of this.watch.nodes)
      await this.insist(machine, 'compact', async ({ node }) =>
        (await node.databases.find(FOLDER)).compact(),
      );
  }

  damage(machine: Machine, { id, length }: BlobRef, how: BlobDamage): void {
    const { world, draw } = this;
    const { disk } = machine;
    this.model.onDamage(machine, id);
    const path = must(blobFilesOf(machine).get(id), () => `${machine.id} lacks ${id}`);
    world.note('fault', `${how}: ${path} on ${machine.id}`);
    world.count(`blobs: damage ${how}`);
    if (how === 'header') return disk.flip(path, 0);
    if (how === 'content') return disk.flip(path, storedAt(draw.below(length)));
    disk.wasDamaged = true;
    disk.unlink(path, world.now);
    disk.keepNames(directoryOf(path), world.now);
  }

  /** `verify --full` succeeds, and repairs the files on every node. */
  async verify(): Promise<void> {
    await this.expect(async () => {
      const answer = await this.cluster.ask(await this.active(), {
        client: 'operator',
        what: 'verify',
        run: async ({ node }) =>
          (await node.databases.find(FOLDER)).verify({ timeoutMs: 30_000, full: true }),
      });
      const hashes = new Set(answer.kind === 'done' ? answer.value.nodes.map((n) => n.hash) : []);
      return hashes.size === 1 && !hashes.has(null) ? null : JSON.stringify(answer);
    });
    this.model.onVerified(await this.group());
  }

  /** An export gives the files of a time, even if its client reads only after `waitMs`. */
  async expectExport(
    machine: Machine,
    { timeMs, waitMs }: { timeMs: number; waitMs: number },
  ): Promise<void> {
    const { signal } = new AbortController();
    const request = { volume: VOLUME, at: timeText(timeMs), only: [], signal };
    const window = { fromMs: timeMs, toMs: timeMs };
    await this.insist(machine, `export ${request.at}`, async ({ node }) =>
      (await node.application.share()).volumes.snapshots.withPast(request, async (pieces) => {
        await sleep(node.clock, waitMs);
        const folder = exportedFolder(await collect(pieces));
        this.world.violate('blobs', this.operator.model.check(window, folder));
      }),
    );
  }

  /** Every node comes to have the blobs of all moments that it keeps. */
  async expectKept(): Promise<void> {
    const group = await this.group();
    await this.expectOfAll((node) => this.model.checkKept(node, group));
  }

  /** Every node comes to delete what no file uses. The history must be off, or have expired. */
  async expectFreed(): Promise<void> {
    const group = await this.group();
    await this.expectOfAll((node) => this.model.checkFreed(node, group));
    this.world.count('blobs: freed');
  }

  /** Sparse blobs are rewritten, and dead rows are deleted. */
  async expectTidy(): Promise<void> {
    const { world, model } = this;
    const group = await this.group();
    world.violate('blobs', await world.eventually(TIDY_MS, () => model.checkTidy(group)));
    await this.expectFreed();
  }

  /** Waits until a machine has applied all changes of the folder. */
  async catchUp(machine: Machine): Promise<void> {
    const { writtenIndex } = (await this.copy()).parts.store.metadata;
    await this.expect(async () => {
      const outcome = await machine.ask(
        async ({ node }) => (await node.databases.find(FOLDER)).status().appliedIndex,
      );
      return outcome.kind === 'done' && outcome.value >= writtenIndex ? null : `${machine.id} lags`;
    });
  }

  /** Loses all other machines. The survivor must have all files. */
  async recoverOn(machine: Machine): Promise<void> {
    await this.catchUp(machine);
    await this.pause(500);
    await recover(this.cluster, machine);
    await this.copy();
  }

  /** Waits until all members run, and `check` has no complaint about any. */
  expectOfAll(check: (node: LiveNode) => string | null): Promise<void> {
    const { cluster, watch } = this;
    return this.expect(() =>
      watch.nodes.length < cluster.members.length ? 'a node is down' : watch.complaintOf(check),
    );
  }

  async expect(look: () => Promise<string | null> | string | null): Promise<void> {
    this.world.violate('blobs', await this.world.eventually(SOON_MS, look));
  }

  /** Returns the running copy of the application, once it is idle. */
  async copy(): Promise<VolumeInstance> {
    return must(await this.#application.idleCopy(), () => 'No copy runs');
  }
}
