/**
 * A write to an idle client also wakes that client, which costs more than a small query. Responses
 * that leave together can share that cost. The first response of an event loop turn leaves at once,
 * so a single client never waits. So do responses to earlier turns, which come in groups anyway.
 */

import type { Socket } from 'node:net';

/** At most this many responses wait, which limits the delay of the first. */
const HELD_MAX = 32;

/** The responses to the requests that arrive in one turn of the event loop. */
export class WriteBatch {
  static #current: WriteBatch | null = null;
  static #latest: Socket | null = null;
  /** The sockets whose writes are held back, or null before the first response. */
  #held: Socket[] | null = null;

  /** Returns the batch of this turn, or null while one client sends all requests. */
  static for(socket: Socket): WriteBatch | null {
    const isAlone = socket === WriteBatch.#latest;
    WriteBatch.#latest = socket;
    if (WriteBatch.#current !== null || isAlone) return WriteBatch.#current;
    const batch = new WriteBatch();
    WriteBatch.#current = batch;
    setImmediate(() => {
      WriteBatch.#current = null;
      batch.#release();
    });
    return batch;
  }

  /** Call before writing a response. It may then be held back until the turn ends. */
  join(socket: Socket): void {
    if (this !== WriteBatch.#current) return;
    if (this.#held === null) {
      this.#held = [];
      return;
    }
    if (this.#held.length === HELD_MAX) this.#release();
    socket.cork();
    this.#held.push(socket);
  }

  #release(): void {
    for (const socket of this.#held?.splice(0) ?? []) socket.uncork();
  }
}
