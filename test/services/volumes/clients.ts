import { setTimeout as delay } from 'node:timers/promises';

import type { Action, Application, Check } from './application.ts';

/** The pause during a fault. Before, it doubles with each action, to spare a slow machine. */
const PAUSE_MS = 100;

/** A fault can last for thousands of actions, and a timer that overflows fires at once. */
const DOUBLINGS_MAX = 12;

/** One client for each kind of action, and what the application has acknowledged to them. */
export class ApplicationClients {
  readonly acknowledged: { kind: string; name: string; check: Check }[] = [];
  readonly #actions: readonly (readonly [string, Action])[];
  #sent = 0;
  #rounds = 0;

  constructor(actions: Readonly<Record<string, Action>>) {
    this.#actions = Object.entries(actions);
  }

  /**
   * Uses the application at `url` until `fault` has ended. No action may fail before it begins. It
   * begins right after an acknowledgement, in each call for another kind of action.
   */
  async during<T>(url: string, fault: () => Promise<T>): Promise<T> {
    const trigger = this.#rounds++ % this.#actions.length;
    const counts = this.#actions.map(() => 0);
    const due = Promise.withResolvers<void>();
    const ended = new AbortController();
    const clients = this.#actions.map(async ([kind, action], at) => {
      while (!ended.signal.aborted) {
        const name = `${kind}-${this.#sent++}-end`;
        const check = await action(url, name);
        this.acknowledged.push({ kind, name, check });
        counts[at]++;
        if (at === trigger && counts[at] > 1 && !counts.includes(0)) due.resolve();
        // All clients go on when the fault begins.
        await Promise.race([
          delay(PAUSE_MS * 2 ** Math.min(counts[at], DOUBLINGS_MAX), null, { ref: false }),
          due.promise.then(() => delay(PAUSE_MS)),
        ]);
      }
    });
    try {
      await Promise.race([due.promise, ...clients]);
      return await fault();
    } finally {
      ended.abort();
      await Promise.allSettled(clients);
    }
  }

  /** Describes each acknowledged action from the position `from` that is missing at `url`. */
  async lost(url: string, from: number): Promise<string[]> {
    const lost: string[] = [];
    const names = new Map(this.acknowledged.slice(from).map(({ check, name }) => [check, name]));
    for (const [check, name] of names)
      await check(url).catch((error: unknown) => lost.push(`${name}: ${String(error)}`));
    return lost;
  }
}

/** A single kind of action gets several clients, so that a fault meets actions in progress. */
export function concurrent(actions: Application['actions']): Application['actions'] {
  const [first, ...others] = Object.values(actions);
  return others.length > 0 ? actions : { a: first, b: first, c: first };
}
