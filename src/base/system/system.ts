import { randomFillSync } from 'node:crypto';
// The global of this name is a getter, which would be called at each use.
import { performance } from 'node:perf_hooks';

import type { Clock, Timer } from '../pure/clock.ts';
import type { Random } from '../pure/prng.ts';

const RESOLVED = Promise.resolve();

/** The system's clocks and timers. `sim/common/clock.ts` is the simulated equivalent. */
export class SystemClock implements Clock {
  now(): number {
    return performance.now();
  }

  calendar(): number {
    return Date.now();
  }

  after(delayMs: number, fire: () => void): Timer {
    const timer = setTimeout(fire, Math.max(0, delayMs));
    return {
      cancel: () => {
        clearTimeout(timer);
      },
      unref: () => {
        timer.unref();
      },
    };
  }

  defer(run: () => void): void {
    setImmediate(run);
  }

  soon(run: () => void): void {
    // A reaction to a promise costs a fraction of `process.nextTick` or `queueMicrotask`.
    RESOLVED.then(run).catch(throwUncaught);
  }
}

/** The clock for code that never runs in the simulator. */
export const SYSTEM_CLOCK: Clock = new SystemClock();

/** Random numbers of the operating system, fetched in blocks. */
export class SystemRandom implements Random {
  readonly #block = new Uint32Array(256);
  #at = this.#block.length;

  uint32(): number {
    if (this.#at >= this.#block.length) {
      randomFillSync(this.#block);
      this.#at = 0;
    }
    return this.#block[this.#at++] ?? 0;
  }
}

/** Many programs only log an unhandled rejection, and would go on with a broken node. */
function throwUncaught(error: unknown): void {
  process.nextTick(() => {
    throw error;
  });
}
