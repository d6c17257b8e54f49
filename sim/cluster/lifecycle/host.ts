/**
 * The application as it is installed on one machine, and what its node promises there.
 *
 * - The node is active only while an instance runs that has answered, and was not asked to end.
 * - An instance that answers whenever its node has a majority is never taken for unhealthy.
 * - A command that is not installed is not started.
 */

import type {
  ApplicationInstance,
  Supervision,
} from '../../../src/application/supervisor/supervisor.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { Draw } from '../../common/random.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import type { LifecycleModel } from './model.ts';

/** A start may take longer than an instance must serve to count as stable. */
export const HEALTH = { startMs: 35_000, timeoutMs: 4000 } as const;

const STALL_MS = 15_000;

/** What the health address of one instance does. */
export interface ProbedInstance {
  readonly node: AssembledNode;
  readonly warmAt: number;
  isSick: boolean;
  hasAnswered: boolean;
  isEnding: boolean;
}

/** Outlives the restarts of its node. */
export class ApplicationHost {
  readonly machine: Machine;
  readonly instances: ProbedInstance[] = [];
  /** 0 stands for none. */
  version = 0;
  isInstalled = true;
  /** Whether each new instance is sick from its start. */
  isFaulty = false;
  readonly #world: World;
  readonly #model: LifecycleModel;
  readonly #draw: Draw;

  constructor(world: World, machine: Machine, model: LifecycleModel) {
    this.machine = machine;
    this.#world = world;
    this.#model = model;
    this.#draw = world.drawFor(`host ${machine.id}`);
  }

  get isActive(): boolean {
    return this.machine.running?.node.application.isActive === true;
  }

  /** Makes the running instance stop answering for good. */
  sicken(): void {
    const instance = this.instances.at(-1);
    if (instance?.hasAnswered === true) instance.isSick = true;
  }

  /** Returns what is wrong with the node's answer to `/active`, or null. */
  judgeActive(): string | null {
    const instance = this.instances.at(-1);
    const isServing =
      instance?.hasAnswered && !instance.isEnding && instance.node === this.machine.running?.node;
    return this.isActive && !isServing ? `${this.machine.id} is active, but does not serve` : null;
  }

  /** Adds a version and a health check to a node's supervision. */
  supervise(node: AssembledNode, given: Supervision): Supervision {
    const world = this.#world;
    const work = (): Promise<void> => sleep(node.clock, this.#draw.pick([0, 0, 50, 1000]));
    let decidedAt = 0;
    return {
      ...given,
      inspect: () =>
        this.isInstalled
          ? Promise.resolve(this.version === 0 ? null : `1.${this.version}`)
          : Promise.reject(new Error('not installed')),
      check: () => {
        decidedAt = world.now;
        return this.#draw.percent(30) ? this.#stall(node) : work();
      },
      begin: work,
      health: { ...HEALTH, probe: (signal) => this.#probe(signal) },
      start: async (tenure) => {
        const start = {
          tenure: tenure.number,
          version: this.version,
          decidedAt,
          startedAt: world.now,
        };
        world.violate('application', this.#model.start(start));
        if (!this.isInstalled) world.violate('application', 'a missing command was started');
        return this.#follow(node, await given.start(tenure));
      },
    };
  }

  /** Delays a standby's decision until another tenure has come and gone, which outdates it. */
  async #stall({ application, clock }: AssembledNode): Promise<void> {
    const { term: tenure, node: holder } = application.status ?? {};
    const deadline = clock.now() + STALL_MS;
    while (holder === null && this.#world.isWorking && clock.now() < deadline) {
      if (application.status?.['term'] !== tenure && application.status?.['node'] === null) return;
      await sleep(clock, 20);
    }
  }

  #follow(node: AssembledNode, running: ApplicationInstance): ApplicationInstance {
    const warmAt = this.#world.now + this.#draw.pick([0, 300, 1500]);
    const instance = { node, warmAt, isSick: this.isFaulty, hasAnswered: false, isEnding: false };
    this.instances.push(instance);
    void running.exited.then(() => {
      instance.isEnding = true;
      node.clock.after(1, () => this.#judgeEnd(instance));
    });
    const stop = (graceMs: number): void => {
      instance.isEnding = true;
      running.stop(graceMs);
    };
    return { exited: running.exited, stop };
  }

  #judgeEnd({ node, isSick }: ProbedInstance): void {
    const report = node.application.instance;
    if (report?.state !== 'failed' || !report.failure?.reason.includes('health')) return;
    this.#world.count('application unhealthy');
    if (!isSick) this.#world.violate('application', `a healthy copy ${report.failure.reason}`);
  }

  /** The address writes, as many do, so it waits while there is no majority. */
  async #probe(signal: AbortSignal): Promise<void> {
    const instance = this.instances.at(-1) as ProbedInstance;
    const { application, clock } = instance.node;
    if (this.#world.now < instance.warmAt) throw new Error('connection refused');
    if (instance.isSick && this.#draw.percent(50)) throw new Error('status 500');
    while (instance.isSick || application.instance?.state === 'cut off') {
      await sleep(clock, 100, signal);
      signal.throwIfAborted();
    }
    instance.hasAnswered = true;
  }
}
