import { QuorliteError } from '../../src/base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { sleep } from '../../src/base/system/waiting.ts';
import type { Findings } from './findings.ts';
import type { Loop } from './scene.ts';

/** What goes wrong in the loops. */
export interface ClientEvents {
  /** Gets a line for each failed operation. */
  readonly onFailure: (line: string) => void;
  /** Gets any other error. Its loop has ended. */
  readonly onError: (error: unknown) => void;
}

/** Runs the loops of all workloads, and counts their outcomes. */
export class Clients {
  readonly #findings: Findings;
  readonly #events: ClientEvents;
  /** For each loop, when its last successful step began. */
  readonly #successes: { readonly name: string; beganMs: number }[] = [];
  readonly #running: Promise<void>[] = [];
  #isStopping = false;
  /** Since when no fault is in effect and the cluster has recovered. Infinite while one is. */
  calmSinceMs = 0;

  constructor(findings: Findings, events: ClientEvents) {
    this.#findings = findings;
    this.#events = events;
  }

  start(loop: Loop): void {
    this.#running.push(this.#repeat(loop).catch(this.#events.onError));
  }

  /** Returns the names of the loops in which no step that began after `sinceMs` has succeeded. */
  stuckSince(sinceMs: number): readonly string[] {
    return this.#successes.filter(({ beganMs }) => beganMs < sinceMs).map(({ name }) => name);
  }

  /** Waits for the steps that are under way, and begins no others. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#running);
  }

  async #repeat({ name, everyMs, step }: Loop): Promise<void> {
    const tally = this.#findings.tally(name);
    const success = { name, beganMs: 0 };
    this.#successes.push(success);
    while (!this.#isStopping) {
      const beganMs = performance.now();
      try {
        await step();
        tally.succeeded++;
        success.beganMs = beganMs;
      } catch (error) {
        // The statements of the workloads are valid, so no fault may cause an error of SQLite.
        if (!(error instanceof QuorliteError) || error.code === 'sql') throw error;
        tally.failures.set(error.code, (tally.failures.get(error.code) ?? 0) + 1);
        if (beganMs > this.calmSinceMs) tally.failedInCalm++;
        this.#events.onFailure(`${name}: ${error.code}: ${error.message}`);
      }
      // Without the random part, all clients would keep the same order.
      const nextMs = beganMs + everyMs * (0.5 + Math.random());
      await sleep(SYSTEM_CLOCK, Math.max(0, nextMs - performance.now()));
    }
  }
}
