import type { GroupId } from '../../base/pure/ids.ts';
import type { Deferred, Effects, Write } from '../raft/effects.ts';
import type { CoreMessage } from './core.ts';

/** While a disk hangs, each heartbeat can add a reply. The oldest are lost, as on a network. */
const HELD_MAX = 1024;

/** The network and disk operations that the consensus algorithm needs. */
export interface CarryPort {
  readonly group: GroupId;
  /** Queues a message for the network; it may be lost. */
  send(message: CoreMessage): void;
  /**
   * Queues a journal write and calls `done` once it is durable. Writes complete in order, and
   * `done` may run synchronously while the journal is being flushed.
   */
  append(group: GroupId, write: Write, done: () => void): void;
  /** Reports that all writes with a sequence number up to `ticket` are durable. */
  durable(ticket: number): void;
}

/**
 * Performs the disk writes and network sends that the consensus core requests. Other nodes must not
 * be told that a vote or entry is stored until it is durable (protocol: persistence ordering). Only
 * this class enforces that rule:
 *
 * 1. Messages that do not depend on a write are queued first. The node sends them before it waits
 *    for the disk, so that the followers and the leader write in parallel.
 * 2. The write is queued for the journal, which performs writes in order.
 * 3. Messages that depend on a write are held until the journal reports that it is durable.
 */
export class Carry {
  readonly #port: CarryPort;
  #held: Deferred<CoreMessage>[] = [];
  #doneTicket = 0;

  constructor(port: CarryPort) {
    this.#port = port;
  }

  /** The number of messages that cannot be sent until a disk write is durable. */
  get held(): number {
    return this.#held.length;
  }

  carry(effects: Effects<CoreMessage>): void {
    for (const message of effects.sendNow) this.#port.send(message);
    const { write } = effects;
    if (write !== null) {
      this.#port.append(this.#port.group, write, () => {
        this.#durable(write.ticket);
      });
    }
    for (const deferred of effects.sendAfter) {
      if (deferred.ticket <= this.#doneTicket) this.#port.send(deferred.message);
      else if (this.#held.push(deferred) > HELD_MAX) this.#held.shift();
    }
  }

  #durable(ticket: number): void {
    this.#doneTicket = ticket;
    this.#port.durable(ticket);
    if (this.#held.length === 0) return;
    const waiting: Deferred<CoreMessage>[] = [];
    for (const deferred of this.#held) {
      if (deferred.ticket <= ticket) this.#port.send(deferred.message);
      else waiting.push(deferred);
    }
    this.#held = waiting;
  }
}
