/**
 * The application as it is installed on one machine, and what its node promises there.
 *
 * - The node is active only while a copy runs that has answered, and was not asked to end.
 * - A copy that answers whenever its node has a majority is never taken for unhealthy.
 * - A command that is not installed is not started.
 */

import type { Copy, Supervision } from '../../../src/application/supervisor/supervisor.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { Draw } from '../../common/random.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import type { LifecycleModel } from './model.ts';

/** A start may take longer than a copy must serve to count as stable. */
export const HEALTH = { startMs: 35_000, timeoutMs: 4000 } as const;

const STALL_MS = 15_000;

/** What the health address of one copy does. */
export interface ProbedCopy {
  readonly node: AssembledNode;
  readonly warmAt: number;
  isSick: boolean;
  hasAnswered: boolean;
  isEnding: boolean;
}

/** Outlives the restarts of its node. */
export class ApplicationHost {
  readonly machine: Machine;
  readonly copies: ProbedCopy[] = [];
  /** 0 stands for none. */
  version = 0;
  isInstalled = true;
  /** Whether each new copy is sick from its start. */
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

  /** Makes the running copy stop answering for good. */
  sicken(): void {
    const copy = this.copies.at(-1);
    if (copy?.hasAnswered === true) copy.isSick = true;
  }

  /** Returns what is wrong with the node's answer to `/active`, or null. */
  judgeActive(): string | null {
    const copy = this.copies.at(-1);
    const isServing =
      copy?.hasAnswered && !copy.isEnding && copy.node === this.machine.running?.node;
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
      start: async (term) => {
        const start = { term: term.number, version: this.version, decidedAt, startedAt: world.now };
        world.violate('application', this.#model.start(start));
        if (!this.isInstalled) world.violate('application', 'a missing command was started');
        return this.#follow(node, await given.start(term));
      },
    };
  }

  /** Delays a standby's decision until another term has come and gone, which outdates it. */
  async #stall({ application, clock }: AssembledNode): Promise<void> {
    const { term, node: holder } = application.status ?? {};
    const deadline = clock.now() + STALL_MS;
    while (holder === null && this.#world.isWorking && clock.now() < deadline) {
      if (application.status?.['term'] !== term && application.status?.['node'] === null) return;
      await sleep(clock, 20);
    }
  }

  #follow(node: AssembledNode, running: Copy): Copy {
    const warmAt = this.#world.now + this.#draw.pick([0, 300, 1500]);
    const copy = { node, warmAt, isSick: this.isFaulty, hasAnswered: false, isEnding: false };
    this.copies.push(copy);
    void running.exited.then(() => {
      copy.isEnding = true;
      node.clock.after(1, () => this.#judgeEnd(copy));
    });
    const stop = (graceMs: number): void => {
      copy.isEnding = true;
      running.stop(graceMs);
    };
    return { exited: running.exited, stop };
  }

  #judgeEnd({ node, isSick }: ProbedCopy): void {
    const report = node.application.copy;
    if (report?.state !== 'failed' || !report.failure?.reason.includes('health')) return;
    this.#world.count('application unhealthy');
    if (!isSick) this.#world.violate('application', `a healthy copy ${report.failure.reason}`);
  }

  /** The address writes, as many do, so it waits while there is no majority. */
  async #probe(signal: AbortSignal): Promise<void> {
    const copy = this.copies.at(-1) as ProbedCopy;
    const { application, clock } = copy.node;
    if (this.#world.now < copy.warmAt) throw new Error('connection refused');
    if (copy.isSick && this.#draw.percent(50)) throw new Error('status 500');
    while (copy.isSick || application.copy?.state === 'cut off') {
      await sleep(clock, 100, signal);
      signal.throwIfAborted();
    }
    copy.hasAnswered = true;
  }
}
