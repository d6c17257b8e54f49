/**
 * A witness slows the writers by acknowledging their entries late, as a slow network would. That
 * delays only the commits that need the witness. Heartbeats, votes and reads go on.
 */

import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';

/** What `Acknowledgements` needs to know. */
export interface AcknowledgementsPort {
  /** Returns the rate for all slowed groups together. Infinity if this group is not one of them. */
  bytesPerMs(replica: Replica): number;
  /** Returns the size of the entries (after, through] with their blobs. */
  bytesOf(replica: Replica, range: { readonly after: Index; readonly through: Index }): number;
}

/** The reply that says that the log is durable up to `index`. */
export interface Acknowledgement {
  readonly index: Index;
  readonly send: () => void;
}

const LOOK_MS = 10;

/** The replies that wait. A group's newest one stands for its earlier ones. */
export class Acknowledgements {
  readonly #port: AcknowledgementsPort;
  readonly #scope: Scope;
  readonly #alarm: Alarm;
  readonly #waiting = new Map<Replica, Acknowledgement>();
  readonly #acknowledged = new WeakMap<Replica, Index>();
  /** The last reply to a slowed group. The next one waits for as long as its bytes take. */
  #last = { sentAt: 0, bytes: 0 };

  constructor(scope: Scope, port: AcknowledgementsPort) {
    this.#port = port;
    this.#scope = scope;
    this.#alarm = scope.alarm(() => this.#sendDue());
  }

  /** Sends a reply, at once unless its group is slowed. */
  add(replica: Replica, acknowledgement: Acknowledgement): void {
    this.#waiting.set(replica, acknowledgement);
    this.#sendDue();
  }

  #sendDue(): void {
    for (const [replica, acknowledgement] of this.#waiting) {
      if (!replica.isClosed && !this.#takeTurn(replica, acknowledgement.index)) continue;
      this.#waiting.delete(replica);
      this.#acknowledged.set(replica, acknowledgement.index);
      if (!replica.isClosed) acknowledgement.send();
    }
    if (this.#waiting.size > 0) this.#alarm.set(LOOK_MS);
  }

  #takeTurn(replica: Replica, index: Index): boolean {
    const bytesPerMs = this.#port.bytesPerMs(replica);
    if (bytesPerMs === Infinity) return true;
    const now = this.#scope.clock.now();
    if ((now - this.#last.sentAt) * bytesPerMs <= this.#last.bytes) return false;
    const { first, last, commit } = replica.core;
    const after = Math.max(first - 1, this.#acknowledged.get(replica) ?? commit);
    const through = Math.min(index, last);
    const bytes = after < through ? this.#port.bytesOf(replica, { after, through }) : 0;
    this.#last = { sentAt: now, bytes };
    return true;
  }
}
