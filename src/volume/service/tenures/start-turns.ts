/**
 * Lets few volumes start at a time. A start is mostly CPU time, so volumes that start together are
 * all as late as the last one, and starve the elections.
 *
 * A start that loses its turn goes on, beside the next one.
 */

import type { Scope } from '../../../base/system/scope.ts';

/** Lets the next request begin. Further calls do nothing. */
export type EndTurn = () => void;

/** The processors of a machine. */
export interface MachineCores {
  readonly count: number;
  /** The CPU time of all processes so far. */
  readonly busyMs: () => number;
}

/** After this long with idle cores, the starts wait for something else, and lose their turns. */
const IDLE_MS = 500;

/** The longest turn, since other programs may keep the cores busy. */
export const TURN_MS = 2000;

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

  /** Resolves when the turn begins. `signal` withdraws a request that still waits. */
  take(signal: AbortSignal): Promise<EndTurn> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const withdraw = (): void => {
        this.#waiting.delete(admit);
        reject(signal.reason as Error);
      };
      const admit = (): void => {
        signal.removeEventListener('abort', withdraw);
        resolve(this.#begin());
      };
      signal.addEventListener('abort', withdraw, { once: true });
      this.#waiting.add(admit);
      this.#admitNext();
    });
  }

  #admitNext(): void {
    for (const admit of this.#waiting) {
      if (this.#running.size * CORES_PER_TURN >= this.#cores.count) return this.#watchCores();
      this.#waiting.delete(admit);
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
    const { count, busyMs } = this.#cores;
    const busyMsBefore = busyMs();
    this.#isWatching = true;
    this.#scope.after(IDLE_MS, () => {
      const load = (busyMs() - busyMsBefore) / (count * IDLE_MS);
      const ending = load < IDLE_LOAD ? [...this.#running] : [];
      this.#isWatching = false;
      for (const end of ending) end();
      this.#admitNext();
    });
  }
}
