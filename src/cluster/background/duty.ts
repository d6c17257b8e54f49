import type { Scope } from '../../base/system/scope.ts';

/** Checks whose times are this close share a timer. */
const GRAIN_MS = 50;

/**
 * Looks at the database of a name, which may not exist, and submits the tasks that are due. It
 * never waits. It returns the time until the next check, or Infinity if only an event needs one.
 */
export type DatabaseCheck = (name: string) => number;

/** Calls the check of one kind of work for each database when that is due, and for no other. */
export class Duty {
  readonly #scope: Scope;
  readonly #check: DatabaseCheck;
  /** The time of the next check of each database that has one, in units of `GRAIN_MS`. */
  readonly #ticks = new Map<string, number>();
  readonly #batches = new Map<number, Set<string>>();

  constructor(scope: Scope, check: DatabaseCheck) {
    this.#scope = scope.child();
    this.#check = check;
  }

  /** Checks a database after about `delayMs`, unless a check comes before that. */
  checkIn(name: string, delayMs: number): void {
    if (this.#scope.isStopped || delayMs === Infinity) return;
    const now = this.#scope.clock.now();
    const wanted = Math.max(Math.floor(now / GRAIN_MS) + 1, Math.round((now + delayMs) / GRAIN_MS));
    const tick = delayMs === 0 ? 0 : wanted;
    const planned = this.#ticks.get(name) ?? Infinity;
    if (planned <= tick) return;
    this.#batches.get(planned)?.delete(name);
    if (!this.#batches.has(tick))
      this.#scope.after(Math.ceil(Math.max(0, tick * GRAIN_MS - now)), () => this.#run(tick));
    const batch = this.#batches.get(tick) ?? new Set();
    batch.add(name);
    this.#batches.set(tick, batch);
    this.#ticks.set(name, tick);
  }

  stop(): void {
    this.#scope.stop();
  }

  #run(tick: number): void {
    const names = this.#batches.get(tick) ?? [];
    this.#batches.delete(tick);
    for (const name of names) this.#ticks.delete(name);
    for (const name of names) this.checkIn(name, this.#check(name));
  }
}
