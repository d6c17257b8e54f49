/**
 * Lets few volumes start at a time. A start is mostly CPU time, so volumes that start together are
 * all as late as the last one, and starve the elections.
 *
 * A start that loses its turn goes on, beside the next one. Kubernetes' unmounts take turns too.
 */

import type { Scope } from '../../../base/system/scope.ts';

/** Lets the next request begin. Further calls do nothing. */
export type EndTurn = () => void;

/** The processors of a machine. */
export interface MachineCores {
  /** How many this process may use. */
  readonly count: number;
  /** How long the machine's average core has worked so far. */
  readonly busyMs: () => number;
}

/** After this long with idle cores, the starts wait for something else, and lose their turns. */
const IDLE_MS = 500;

/** The longest turn, since other programs may keep the cores busy. */
export const TURN_MS = 2000;

/** A request then begins beside the others, because the plugin and CSI try for only 45 s. */
export const TURN_WAIT_MS_MAX = 20_000;

/** Cores that work for less than this share of the time count as idle. */
const IDLE_LOAD = 0.5;

/** A start keeps the node and a mount busy, and its application begins during the next turn. */
const CORES_PER_TURN = 2;

/** The turns of one node, in the order of the requests. */
export class StartTurns {
  readonly #scope: Scope;
  readonly #cores: MachineCores;
  readonly #waiting = new Set<() => void>();
  readonly #running = new Set<EndTurn>();
  #isWatching = false;

  constructor(scope: Scope, cores: MachineCores) {
    this.#scope = scope;
    this.#cores = cores;
  }

  /** Whether a request would have to wait. */
  get isFull(): boolean {
    return this.#running.size * CORES_PER_TURN >= this.#cores.count;
  }

  /** Resolves when the turn begins. `signal` withdraws a request that still waits. */
  take(signal: AbortSignal): Promise<EndTurn> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const leave = (): void => {
        limit.cancel();
        signal.removeEventListener('abort', withdraw);
        this.#waiting.delete(admit);
      };
      const withdraw = (): void => {
        leave();
        reject(signal.reason as Error);
      };
      const admit = (): void => {
        leave();
        resolve(this.#begin());
      };
      const limit = this.#scope.after(TURN_WAIT_MS_MAX, admit);
      signal.addEventListener('abort', withdraw);
      this.#waiting.add(admit);
      this.#admitNext();
    });
  }

  #admitNext(): void {
    for (const admit of this.#waiting) {
      if (this.isFull) return this.#watchCores();
      admit();
    }
  }

  #begin(): EndTurn {
    const end = (): void => {
      timer.cancel();
      this.#running.delete(end);
      this.#admitNext();
    };
    const timer = this.#scope.after(TURN_MS, end);
    this.#running.add(end);
    return end;
  }

  #watchCores(): void {
    if (this.#isWatching) return;
    const { busyMs } = this.#cores;
    const busyMsBefore = busyMs();
    this.#isWatching = true;
    this.#scope.after(IDLE_MS, () => {
      const load = (busyMs() - busyMsBefore) / IDLE_MS;
      const ending = load < IDLE_LOAD ? [...this.#running] : [];
      this.#isWatching = false;
      for (const end of ending) end();
      this.#admitNext();
    });
  }
}
