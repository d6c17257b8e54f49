import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { nextTurn } from '../../base/system/waiting.ts';

/** How many groups a node works on at a time, besides those that other nodes ask for. */
const RUNNING_MAX = 4;

const PAUSES = { pauseMs: 500, pauseMsMax: 15_000 };

/** This many failures in a row take about a minute, and are reported. */
const REPORTED_FAILURES = 8;

/** What a `PastQueue` calls. */
export interface PastQueueOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Resolves with `waiting` if only a change among the nodes can help. A rejection is retried. */
  readonly work: (group: GroupId) => Promise<'done' | 'waiting'>;
  readonly onStuck: (group: GroupId, reason: string) => void;
}

/** The groups whose past may not be where it belongs. */
export class PastQueue {
  readonly #options: PastQueueOptions;
  readonly #due = new Set<GroupId>();
  readonly #running = new Set<GroupId>();
  readonly #waiting = new Set<GroupId>();
  readonly #failed = new Map<GroupId, { count: number; retryAt: number; reason: string }>();

  constructor(options: PastQueueOptions) {
    this.#options = options;
  }

  /** The groups that are not done, the failed ones first. */
  get unfinished(): GroupId[] {
    return [...new Set([...this.#failed.keys(), ...this.#running, ...this.#due, ...this.#waiting])];
  }

  /** Returns why the last attempt at a group has failed, or null. */
  failureOf(group: GroupId): string | null {
    return this.#failed.get(group)?.reason ?? null;
  }

  /** Works on `groups` soon. One that is running now runs again. */
  add(groups: Iterable<GroupId>): void {
    for (const group of groups) this.#due.add(group);
    for (const group of this.#due) {
      if (this.#running.size >= RUNNING_MAX || this.#options.signal.aborted) return;
      if (!this.#running.has(group)) void this.#run(group);
    }
  }

  /** Repeats the failed work whose pause is over. */
  retry(): void {
    const now = this.#options.clock.now();
    const over = [...this.#failed].filter(
      ([group, { retryAt }]) => retryAt <= now && !this.#running.has(group),
    );
    this.add(over.map(([group]) => group));
  }

  async #run(group: GroupId): Promise<void> {
    const { clock, signal, work, onStuck } = this.#options;
    this.#due.delete(group);
    this.#waiting.delete(group);
    this.#running.add(group);
    try {
      await nextTurn(clock);
      signal.throwIfAborted();
      if ((await work(group)) === 'waiting') this.#waiting.add(group);
      this.#failed.delete(group);
    } catch (error) {
      const count = this.#failed.get(group)?.count ?? 0;
      const reason = messageOf(error);
      this.#failed.set(group, {
        count: count + 1,
        retryAt: clock.now() + pauseAfter(count, PAUSES),
        reason,
      });
      if (count === REPORTED_FAILURES) onStuck(group, reason);
    }
    this.#running.delete(group);
    this.add([]);
  }
}
