import { AssertionError, must } from '../../../src/base/pure/assert.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { VolumeManagement } from '../../../src/volume/service/manage/management.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { Programs } from '../../volume/programs.ts';
import { upload } from '../blobs/programs.ts';
import type { Answer } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { VolumeLife } from './model.ts';

/** What a holder does, after it has compared the volume with the model. */
export type HolderWork = (programs: Programs) => Promise<unknown>;

/** A dropped volume. */
export interface DroppedLife {
  readonly volume: string;
  readonly id: number;
  readonly life: VolumeLife;
}

/** A request to one node. */
export type VolumeCall<T> = (volumes: Volumes, node: AssembledNode) => Promise<T>;

/** Each request succeeds within this time, because each fault ends. */
const SOON_MS = 180_000;

/** An operator who repeats each command until `volume list` shows its effect. */
export class ManageScene extends ScriptSteps {
  readonly lives: Map<string, VolumeLife> = new Map();
  /** Called with the node that gets a command, so that a fault can aim at it. */
  onCommand: (machine: Machine) => void = () => {};

  lifeOf(volume: string): VolumeLife {
    return must(this.lives.get(volume), () => `The model lacks ${volume}`);
  }

  ask<T>(what: string, run: VolumeCall<T>, machine: Machine = this.#anyHost()): Promise<Answer<T>> {
    return this.cluster.ask(machine, {
      client: 'operator',
      what,
      run: async ({ node }) => run((await node.application.share()).volumes, node),
    });
  }

  /** Repeats a request on any node until it succeeds. */
  async get<T>(what: string, run: VolumeCall<T>): Promise<T> {
    for (const deadline = this.world.now + SOON_MS; ; await this.pause(200)) {
      const answer = await this.ask(what, run);
      if (answer.kind === 'done') return answer.value;
      if (this.world.now > deadline) throw new Error(`Cannot ${what}: ${JSON.stringify(answer)}`);
    }
  }

  expect(holds: boolean, otherwise: string): void {
    this.world.violate('volume', holds ? null : otherwise);
  }

  async create(volume: string): Promise<void> {
    await this.command('create', volume, (management) =>
      management.create({ volume, settings: {}, source: localFolder(true).walk(new Set()) }),
    );
    await this.adopt(volume, new VolumeLife([firstFolder()]));
  }

  /** Forks a volume while a holder writes to it. */
  async forkInUse(volume: string, copy: string): Promise<void> {
    const origin = this.lifeOf(volume);
    const writing = this.write(volume);
    await this.pause(this.draw.pick([10, 60, 200]));
    const life = origin.fork();
    {
      using _open = origin.leaveOpen(life);
      const request = { volume, copy, settings: {}, moment: { kind: 'now' } } as const;
      await this.command('fork', copy, (management) => management.fork(request));
    }
    await writing;
    await this.adopt(copy, life);
  }

  async drop(volume: string): Promise<DroppedLife> {
    const life = this.lifeOf(volume);
    await this.command('drop', volume, (management) => management.drop(volume, false));
    this.lives.delete(volume);
    await this.checkNoLeftovers();
    const { dropped } = await this.get('list the drops', async ({ management, reports }) => {
      await management.find(volume);
      return await reports.gather();
    });
    const found = dropped.find((one) => one.volume === volume);
    return { volume, life, id: must(found, () => `The drop of ${volume} is not listed`).id };
  }

  async undrop({ volume, id, life }: DroppedLife): Promise<void> {
    await this.command('undrop', volume, (management) => management.undrop({ volume, id }));
    await this.adopt(volume, life);
  }

  async undropAs({ volume, id, life }: DroppedLife, copy: string): Promise<void> {
    const request = { volume, copy, settings: {}, moment: { kind: 'drop', id } } as const;
    await this.command('undrop as', copy, (management) => management.fork(request));
    await this.adopt(copy, life.fork());
  }

  /** Notes a volume that has appeared, and compares its files. */
  async adopt(volume: string, life: VolumeLife): Promise<void> {
    this.lives.set(volume, life);
    await this.compare(volume);
  }

  compare(volume: string): Promise<void> {
    return this.get(
      `compare ${volume}`,
      this.holding(volume, () => Promise.resolve()),
    );
  }

  /** Writes a large file, and lets programs work. A fault may end that at any call. */
  async write(volume: string): Promise<void> {
    const { draw } = this;
    const work: HolderWork = async (programs) => {
      await programs.perform((recording) => upload('large')(recording, draw));
      for (let left = draw.between(3, 20); left > 0; left--) await programs.step();
    };
    const machine = this.#anyHost();
    this.onCommand(machine);
    await this.ask(`write to ${volume}`, this.holding(volume, work), machine);
  }

  /** Returns a request that holds a volume for some work. */
  holding(volume: string, work: HolderWork): VolumeCall<void> {
    const habits = must(this.world.plan.volume, () => 'The plan has no volume');
    const shared = { model: this.lifeOf(volume), habits, draw: this.draw, nowNs: () => 10n ** 18n };
    return async ({ attachments }) => {
      await using attachment = await attachments.attach(volume, new AbortController());
      const { store, tenure, over } = attachment;
      let programs: Programs | undefined;
      try {
        programs = await Programs.start({ ...shared, store, tenure, start: await store.start() });
        await work(programs);
      } catch (error) {
        const isLost = over.aborted && !(error instanceof AssertionError);
        throw isLost ? QuorliteError.from(error, 'moved') : error;
      } finally {
        programs?.dispose();
      }
    };
  }

  /** Repeats a command that makes or drops `volume`. Its answers must agree with its effect. */
  async command(
    verb: string,
    volume: string,
    run: (management: VolumeManagement) => Promise<unknown>,
  ): Promise<void> {
    const what = `${verb} ${volume}`;
    let mayHaveHappened = false;
    for (const deadline = this.world.now + SOON_MS; ; await this.pause(200)) {
      const machine = this.#anyHost();
      this.onCommand(machine);
      const answer = await this.ask(what, ({ management }) => run(management), machine);
      this.world.count(`manage: ${verb} ${answer.kind}`);
      mayHaveHappened ||= answer.kind !== 'refused';
      const entry = await this.get(`find ${volume}`, ({ management }) => management.find(volume));
      const exists = entry !== null && entry.state !== 'unfinished';
      if (entry?.state === 'unfinished') this.world.count('manage: left unfinished');
      if (exists !== (verb === 'drop'))
        return this.expect(mayHaveHappened, `${what} was refused, and has happened`);
      const isFinal = answer.kind === 'done' || this.world.plan.isCalm;
      if (isFinal || this.world.now > deadline)
        throw new Error(`${what} has no effect: ${JSON.stringify(answer)}`);
    }
  }

  /** No database outlasts the folder of its volume. */
  async checkNoLeftovers(): Promise<void> {
    const all = await this.get('list the databases', async ({ management }, node) => {
      await management.find('');
      return node.databases.known();
    });
    for (const one of all) {
      const volume = volumeOf(one);
      const hasFolder = volume === null || all.some(({ settings }) => settings.volume === volume);
      this.expect(hasFolder, `${one.name} is left of the volume ${volume}`);
    }
  }

  #anyHost(): Machine {
    return this.draw.pick(this.cluster.members.filter(({ role }) => role !== 'witness'));
  }
}
