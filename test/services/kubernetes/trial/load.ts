import { setTimeout as delay } from 'node:timers/promises';

import type { Action, Check } from '../../volumes/application.ts';
import { eventually } from '../harness/kubernetes.ts';

const READERS = 4;

/** An action that the application has acknowledged. */
export interface AcknowledgedAction {
  readonly name: string;
  readonly check: Check;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** How often a client acts. */
export interface LoadPace {
  readonly pauseMs: number;
  /** A request to a dead machine hangs, so the client goes on after this time. */
  readonly patienceMs: number;
}

/** One client for each kind of action. The clients keep acting through every fault. */
export class SteadyLoad implements Disposable {
  /** In the order of the answers. */
  readonly acknowledged: AcknowledgedAction[] = [];
  readonly #failures: { readonly beganMs: number; readonly error: unknown }[] = [];
  readonly #url: string;
  #isStopped = false;

  constructor(url: string, actions: Readonly<Record<string, Action>>, pace: LoadPace) {
    this.#url = url;
    for (const [kind, action] of Object.entries(actions)) void this.#repeat(kind, action, pace);
  }

  /** Returns the acknowledged actions that began after a time. */
  since(timeMs: number): AcknowledgedAction[] {
    return this.acknowledged.filter(({ beganMs }) => beganMs > timeMs);
  }

  /** Returns the errors of the actions that began after a time. */
  failuresSince(timeMs: number): string[] {
    const failures = this.#failures.filter(({ beganMs }) => beganMs > timeMs);
    return failures.map(({ error }) => String(error));
  }

  /** Waits until so many new actions are acknowledged. */
  async progress(count = 5): Promise<void> {
    const nowMs = Date.now();
    await eventually(`${count} actions`, () => this.since(nowMs).length >= count);
  }

  /** Returns the longest pause between acknowledgements after a time. */
  outageMsSince(timeMs: number): number {
    const answers = this.acknowledged.map(({ endedMs }) => endedMs).filter((ms) => ms > timeMs);
    const times = [timeMs, ...answers, Date.now()];
    return Math.max(...times.slice(1).map((ms, at) => ms - Number(times[at])));
  }

  /** Describes each of the actions whose effect the application does not show. */
  async missing(actions: readonly AcknowledgedAction[]): Promise<string[]> {
    const missing: string[] = [];
    const queue = actions.values();
    const read = async (): Promise<void> => {
      for (const { name, check } of queue)
        await this.#run(check).catch((error: unknown) => missing.push(`${name}: ${String(error)}`));
    };
    await Promise.all(Array.from({ length: READERS }, read));
    return missing;
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
  }

  /** Asks once more after a broken connection, because the relay drops one that opens slowly. */
  async #run(check: Check): Promise<void> {
    try {
      await check(this.#url);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error;
      await check(this.#url);
    }
  }

  async #repeat(kind: string, action: Action, pace: LoadPace): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const name = `${kind}-${count}-end`;
      const beganMs = Date.now();
      const answered = action(this.#url, name).then(
        (check) => this.acknowledged.push({ name, check, beganMs, endedMs: Date.now() }),
        (error: unknown) => this.#failures.push({ beganMs, error }),
      );
      await Promise.race([answered, delay(pace.patienceMs)]);
      await delay(pace.pauseMs);
    }
  }
}
