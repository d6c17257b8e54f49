import { must } from '../../../src/base/pure/assert.ts';
import type { ClusterParts } from '../../../src/cluster/databases/cluster-parts.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Faults } from '../faults.ts';
import type { Machine, Running } from '../machine.ts';
import type { FaultKind } from '../plan.ts';
import type { States } from '../states.ts';
import type { World } from '../world.ts';

/** The steps of which the script of a scene is made. */
export class Stage {
  readonly cluster: Cluster;
  readonly world: World;
  readonly draw: Draw;
  readonly first: Machine;
  readonly #states: States;
  readonly #faults: Faults;

  constructor(cluster: Cluster, states: States, faults: Faults) {
    this.cluster = cluster;
    this.world = cluster.world;
    this.draw = cluster.world.drawFor('scene');
    this.first = must(cluster.machines[0], () => 'No machine');
    this.#states = states;
    this.#faults = faults;
  }

  /** Waits for this time, and up to half as long again. */
  pause(leastMs: number): Promise<void> {
    return this.world.sleep(leastMs + this.draw.below(leastMs / 2));
  }

  /** Begins a fault of a machine. Resolves when it is repaired. */
  inject(kind: FaultKind, machine: Machine, forMs: number): Promise<void> {
    const node = this.cluster.members.indexOf(machine);
    this.#faults.schedule({ atMs: 0, kind, forMs, node, other: this.draw.below(60) });
    return this.world.sleep(forMs + 1);
  }

  /** Returns a random member that is not `machine`. */
  otherThan(machine: Machine): Machine {
    return this.draw.pick(this.cluster.members.filter((one) => one !== machine));
  }

  partsOf({ id, running }: Machine): ClusterParts {
    return this.#states.partsOf(must(running, () => `${id} is down`));
  }

  /** Repeats a request until it succeeds. */
  async demand(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const complaint = await this.cluster.insist(machine, { client: 'scene', what, run });
    this.world.violate('available', complaint);
  }
}

/** Replaces a method with the one that `wrap` makes of it, until the result is disposed. */
export function intercept<T, K extends keyof T>(
  target: T,
  name: K,
  wrap: (original: T[K]) => T[K],
): Disposable {
  const original = target[name];
  target[name] = wrap(original);
  return { [Symbol.dispose]: () => void (target[name] = original) };
}
