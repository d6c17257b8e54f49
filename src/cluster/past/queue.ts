import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { nextTurn } from '../../base/system/waiting.ts';
import type { PendingPast } from './report.ts';

/** How many groups a node works on at a time, besides those that other nodes ask for. */
const RUNNING_MAX = 4;

const PAUSES = { pauseMs: 500, pauseMsMax: 15_000 };

/** With `waiting`, only a change among the nodes can help. */
export type PastProgress =
  | { readonly kind: 'done' }
  | { readonly kind: 'waiting'; readonly reason: string };

/** What a `PastQueue` calls. */
export interface PastQueueOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** A rejection is retried. */
  readonly work: (group: GroupId) => Promise<PastProgress>;
}

/** The groups whose past may not be where it belongs. */
export class PastQueue {
  readonly #options: PastQueueOptions;
  readonly #due = new Set<GroupId>();
  readonly #running = new Set<GroupId>();
  readonly #pending = new Map<GroupId, PendingPast>();
  readonly #failed = new Map<GroupId, { count: number; retryAt: number }>();

  constructor(options: PastQueueOptions) {
    this.#options = options;
  }

  /** The groups that are not done, oldest first. */
  get unfinished(): PendingPast[] {
    return [...this.#pending.values()];
  }

  /** Works on `groups` soon. One that is running now runs again. */
  add(groups: Iterable<GroupId>): void {
    const dueSince = this.#options.clock.now();
    for (const group of groups) {
      this.#due.add(group);
      if (!this.#pending.has(group)) this.#pending.set(group, { group, dueSince, reason: null });
    }
    for (const group of this.#due) {
      if (this.#running.size >= RUNNING_MAX || this.#options.signal.aborted) return;
      if (!this.#running.has(group)) void this.#run(group);
    }
  }

  /** Whether a group has failed, and `retry` will work on it again. */
  isPaused(group: GroupId): boolean {
    return this.#failed.has(group) && !this.#running.has(group);
  }

  /** Repeats the failed work whose pause is over. */
  retry(): void {
    const now = this.#options.clock.now();
    const over = [...this.#failed].filter(
      ([group, { retryAt }]) => retryAt <= now && this.isPaused(group),
    );
    this.add(over.map(([group]) => group));
  }

  async #run(group: GroupId): Promise<void> {
    const { clock, signal, work } = this.#options;
    const pending = must(this.#pending.get(group), () => `Group ${group} is not pending`);
    this.#due.delete(group);
    this.#running.add(group);
    try {
      await nextTurn(clock);
      signal.throwIfAborted();
      const progress = await work(group);
      if (progress.kind === 'waiting') pending.reason = progress.reason;
      else if (!this.#due.has(group)) this.#pending.delete(group);
      this.#failed.delete(group);
    } catch (error) {
      const count = this.#failed.get(group)?.count ?? 0;
      pending.reason = messageOf(error);
      this.#failed.set(group, {
        count: count + 1,
        retryAt: clock.now() + pauseAfter(count, PAUSES),
      });
    }
    this.#running.delete(group);
    this.add([]);
  }
}
