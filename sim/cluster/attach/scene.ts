import type { Supervision } from '../../../src/application/supervisor/supervisor.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { silentLogger } from '../../../src/base/pure/logger.ts';
import { Scope } from '../../../src/base/system/scope.ts';
import { whenAborted } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { AttachOptions } from '../../../src/volume/service/tenures/attachments.ts';
import { StartTurns } from '../../../src/volume/service/tenures/start-turns.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import type { VolumeStore } from '../../../src/volume/store/store.ts';
import type { Answer } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import { firstFolder, localFolder, VOLUME } from '../volume/folders.ts';
import { Holder, type HolderParts } from './holder.ts';
import { AttachModel, CUT_OFF_MS } from './model.ts';

/** How a caller attaches. After `patienceMs` it goes away, with the code `timeout`. */
export type Wish = Pick<AttachOptions, 'wait' | 'force'> & {
  readonly patienceMs?: number;
  readonly takesTurn?: boolean;
};

/** How long the cluster may take for anything, once the faults have ended. */
export const SOON_MS = 90_000;

/** The steps of the stories about attached volumes. They use only what a node offers its mounts. */
export class AttachScene extends ScriptSteps implements Disposable {
  readonly model: AttachModel = new AttachModel(this.world);
  /** The node that gets the operator's requests, or null for any. */
  operatorAt: Machine | null = null;
  readonly #holders: Holder[] = [];
  readonly #turns = new WeakMap<AssembledNode, StartTurns>();

  /** The members that have data. */
  get hosts(): Machine[] {
    return this.cluster.members.filter(({ role }) => role !== 'witness');
  }

  /** The leader of the catalog, and two other members. */
  get cast(): { leader: Machine; one: Machine; other: Machine } {
    const leader = this.catalogLeader;
    const [one, other] = this.draw.shuffle(this.cluster.members.filter((it) => it !== leader));
    const tooFew = (): string => 'The script needs three members';
    return { leader, one: must(one, tooFew), other: must(other, tooFew) };
  }

  holderOf(volume: string): Holder | null {
    return this.#holders.findLast((one) => one.volume === volume && one.isLive) ?? null;
  }

  /** Sends a request to the volumes of a node. */
  ask<T>(
    machine: Machine,
    what: string,
    run: (volumes: Volumes, node: AssembledNode) => Promise<T>,
  ): Promise<Answer<T>> {
    return this.cluster.ask(machine, {
      client: 'attach',
      what,
      run: async ({ node }) => run((await node.application.share()).volumes, node),
    });
  }

  /** Makes volumes with the same files. A node that has just joined refuses until it has copies. */
  async create(...volumes: readonly string[]): Promise<void> {
    for (const volume of volumes) {
      const complaint = await this.world.eventually(SOON_MS, async () => {
        const answer = await this.tryToCreate(volume);
        if (answer.kind === 'refused' && answer.code === 'not-ready') return answer.message;
        valueOf(answer);
        return null;
      });
      this.world.violate('available', complaint);
    }
  }

  tryToCreate(volume: string): Promise<Answer<unknown>> {
    this.model.contentsOf(volume).expect(new Set([firstFolder()]));
    return this.ask(
      this.operatorAt ?? this.draw.pick(this.hosts),
      `create ${volume}`,
      ({ management }) =>
        management.create({ volume, settings: {}, source: localFolder(true).walk(new Set()) }),
    );
  }

  async attach(machine: Machine, volume: string, wish: Wish = {}): Promise<Answer<Holder>> {
    const answer = await this.attachAll(machine, [volume], wish);
    if (answer.kind !== 'done') return answer;
    return { ...answer, value: must(answer.value[0], () => `${volume} has no holder`) };
  }

  async attachAll(
    machine: Machine,
    volumes: readonly string[],
    wish: Wish = {},
  ): Promise<Answer<Holder[]>> {
    const after = this.model.newestTenure;
    using _taking = wish.force === true ? this.model.allowTaking(...volumes) : null;
    const what = `attach ${volumes.join(', ')} ${JSON.stringify(wish)}`;
    const answer = await this.ask(machine, what, async ({ attachments }, node) => {
      const caller = new AbortController();
      const leave = (): void => caller.abort(new QuorliteError('timeout', 'the caller has gone'));
      node.clock.after(wish.patienceMs ?? SOON_MS, leave);
      const turns = wish.takesTurn === true ? this.#turnsOf(node) : null;
      const options = { ...wish, turns, signal: caller.signal, cutOffMs: this.#cutOffMs };
      const attachment = await attachments.attachAll(volumes, options);
      const stores = attachment.volumes.map(({ store }) => store);
      return this.#add(stores, { ...attachment, machine, node }, after);
    });
    this.world.count(`attach: ${answer.kind === 'refused' ? answer.code : answer.kind}`);
    return answer;
  }

  /** Attaches a volume, compares its files, and commits. All of that must succeed. */
  async hold(machine: Machine, volume: string, wish: Wish = {}): Promise<Holder> {
    const holder = valueOf(await this.attach(machine, volume, wish));
    await this.expectCommit(holder);
    return holder;
  }

  /** Does what `quorlite run --volume` does, after each restart too. Some nodes only serve. */
  async runApplication(): Promise<Holder> {
    this.model.contentsOf(VOLUME).expect(new Set([firstFolder()]));
    const runners = this.hosts.slice(0, this.draw.between(2, 4));
    for (const machine of runners) void this.#supervise(machine);
    return await this.application();
  }

  /** Waits until the application runs. */
  async application(): Promise<Holder> {
    await this.expectSoon('the application does not run', () => this.holderOf(VOLUME) !== null);
    return must(this.holderOf(VOLUME), () => 'The script cannot go on');
  }

  expect(holds: boolean, otherwise: string): void {
    this.world.violate('holders', holds ? null : otherwise);
  }

  async expectSoon(otherwise: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const look = async (): Promise<string | null> => ((await holds()) ? null : otherwise);
    this.world.violate('available', await this.world.eventually(SOON_MS, look));
  }

  async expectCommit(...holders: readonly Holder[]): Promise<void> {
    for (const one of holders)
      this.expect(await one.commit(), `${one.machine.id} cannot commit to ${one.volume}`);
  }

  expectRefused(answer: Answer<unknown>, text: string): void {
    const told = answer.kind === 'refused' ? answer.message : answer.kind;
    this.expect(told.includes(text), `the answer is "${told}" instead of "${text}"`);
  }

  /** Waits until `volume list` shows a state. */
  expectState(volume: string, ...states: readonly string[]): Promise<void> {
    return this.expectSoon(`${volume} is not ${states.join(' or ')}`, async () => {
      const answer = await this.ask(this.draw.pick(this.hosts), `find ${volume}`, (volumes) =>
        volumes.management.find(volume),
      );
      return answer.kind === 'done' && states.includes(String(answer.value?.state));
    });
  }

  [Symbol.dispose](): void {
    for (const holder of this.#holders) holder.dispose();
  }

  get #cutOffMs(): number | null {
    return this.world.plan.electionTimeoutMs === undefined ? CUT_OFF_MS : null;
  }

  /** Each node has one core, which is always busy. */
  #turnsOf(node: AssembledNode): StartTurns {
    const { clock } = node;
    const scope = new Scope({ clock, logger: silentLogger });
    const cores = { count: 1, busyMs: () => clock.now() };
    const turns = this.#turns.get(node) ?? new StartTurns(scope, cores);
    this.#turns.set(node, turns);
    return turns;
  }

  #add(
    stores: readonly VolumeStore[],
    parts: Pick<HolderParts, 'tenure' | 'release' | 'machine' | 'node'>,
    after: number,
  ): Holder[] {
    const { world, model } = this;
    let isReleased = false;
    const release = (): Promise<void> => {
      isReleased = true;
      return parts.release();
    };
    const together = stores.map(({ name }) => name);
    const shared = { ...parts, world, model, together, release, isReleased: () => isReleased };
    const holders = stores.map((store) => new Holder({ ...shared, store }));
    model.onHeld(holders, after);
    this.#holders.push(...holders);
    return holders;
  }

  async #supervise(machine: Machine): Promise<void> {
    for (const { signal } = new AbortController(); ; await this.world.sleep(100)) {
      const outcome = await machine.ask(async ({ node }) =>
        node.application.supervise(await this.#supervisionOf(machine, node), signal),
      );
      if (outcome.kind === 'error') throw outcome.error;
    }
  }

  async #supervisionOf(machine: Machine, node: AssembledNode): Promise<Supervision> {
    const { volumes } = await node.application.share();
    let stores: readonly VolumeStore[] = [];
    const start: Supervision['start'] = ({ number: tenure }) => {
      const store = must(stores[0], () => 'The volume is not open');
      const release = (): Promise<void> => Promise.resolve(store.close());
      this.#add([store], { tenure, release, machine, node }, 0);
      const exited = whenAborted(store.ended).then(() => null);
      return Promise.resolve({ exited, stop: () => store.close() });
    };
    return {
      runsEverywhere: false,
      cutOffMs: this.#cutOffMs,
      stopMs: 500,
      restarts: Infinity,
      check: () => volumes.check(),
      begin: async (tenure, signal) => {
        stores = await volumes.open({ tenure, signal, onNotice: () => {} });
      },
      start,
      idle: start,
    };
  }
}

/** Returns the result of a request that must have succeeded. */
export function valueOf<T>(answer: Answer<T>): T {
  if (answer.kind === 'done') return answer.value;
  throw new Error(`A request has failed: ${JSON.stringify(answer)}`);
}
