/**
 * A stream has its thread for as long as its client likes, and all other jobs have a time limit. So
 * when a database finds no thread, a stream of another one gives way.
 */

import { unreadPart } from '../state/piece-channel.ts';
import { isLasting, type Queue, type Task, type Thread } from './pool-state.ts';

/** A client that has taken nothing for this long has stalled. */
const STALLED_MS = 3000;

/** Returns how many threads the lasting jobs of a database have. */
export function shareOf(queue: Queue, threads: readonly Thread[]): number {
  return threads.filter((thread) => thread.activity.queue === queue && isLasting(thread)).length;
}

/** A running stream. */
export interface RunningStream {
  readonly thread: Thread;
  readonly queue: Queue;
  readonly since: number;
  readonly isStalled: boolean;
}

/** Finds stalled streams, by looking at their channels from time to time. */
export class StreamWatch {
  readonly #unread = new WeakMap<SharedArrayBuffer, { part: number | null; since: number }>();

  look(threads: readonly Thread[], now: number): RunningStream[] {
    return threads.flatMap((thread) => {
      if (thread.activity.kind !== 'running') return [];
      const { task, queue, since } = thread.activity;
      const channel = 'channel' in task.job ? task.job.channel : null;
      if (channel === null) return [];
      return { thread, queue, since, isStalled: this.#isStalled(channel, now) };
    });
  }

  #isStalled(channel: SharedArrayBuffer, now: number): boolean {
    const part = unreadPart(channel);
    const known = this.#unread.get(channel);
    if (part !== null && known?.part === part) return now - known.since >= STALLED_MS;
    this.#unread.set(channel, { part, since: now });
    return false;
  }
}

/** Returns the thread of the stream that must give way to `waiting`, or null if none must. */
export function streamToStop(
  waiting: Task,
  streams: readonly RunningStream[],
  { threads, threadsMax }: { readonly threads: readonly Thread[]; readonly threadsMax: number },
): Thread | null {
  const others = streams.filter(({ queue }) => queue !== waiting.queue);
  // The newest stream of the database with the most threads comes first. It loses the least work.
  others.sort((a, b) => shareOf(b.queue, threads) - shareOf(a.queue, threads) || b.since - a.since);
  const first = others.find(({ isStalled }) => isStalled) ?? others[0];
  if (first === undefined) return null;
  const own = shareOf(waiting.queue, threads);
  // With a difference of one, two databases would stop each other's streams in turn.
  const isUnfair = shareOf(first.queue, threads) >= own + 2;
  const isCrowdedOut = waiting.kind !== 'stream' && own === 0 && streams.length > threadsMax / 2;
  return first.isStalled || isUnfair || isCrowdedOut ? first.thread : null;
}
