import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Hello, Transport } from '../peer/transport.ts';
import type { CoreMessage } from '../replica/core.ts';
import type { Replica } from '../replica/replica.ts';

/**
 * Maximum number of passes over the replicas before yielding to the event loop. More than one may
 * be needed, because a completed disk write can give a replica new work.
 */
const ROUNDS_MAX = 8;

/** Minimum interval between timer ticks, so that nearly equal deadlines share one tick. */
const TICK_MS = 4;

/** The part of the journal that the host uses. */
export interface Flushable {
  /** Writes and syncs all appended entries. Their callbacks may run before this returns. */
  flush(): void;
}

/**
 * Runs the replicas of one process, which share a disk, a network and a clock.
 *
 * Work is done in batches, called turns. In a turn, the host first lets each replica process its
 * pending work. Next, it sends the messages that need not wait for a disk write. Finally, it writes
 * and syncs the journal once for all replicas.
 *
 * A turn normally waits for the end of the event loop iteration, so that concurrent requests share
 * the turn. If requests arrive one at a time, the turn does not wait.
 */
export class Host {
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #journal: Flushable;
  readonly #replicas = new Map<GroupId, Replica>();
  /** The replicas that have work, each once: those whose `isDirty` is set. */
  #dirty: Replica[] = [];
  #scheduled = false;
  #turning = false;
  #timer: Timer | null = null;
  #timerAt = Infinity;
  #tickedAt = 0;
  #closed = false;

  constructor(options: {
    readonly clock: Clock;
    readonly transport: Transport;
    readonly journal: Flushable;
  }) {
    this.#clock = options.clock;
    this.#transport = options.transport;
    this.#journal = options.journal;
  }

  /** Registers a replica and starts running it. */
  add(replica: Replica): void {
    this.#replicas.set(replica.group, replica);
    this.schedule(replica.group);
  }

  /** Unregisters and closes a replica. */
  remove(replica: Replica): void {
    this.#replicas.delete(replica.group);
    replica.close();
  }

  /** Schedules the replica of `group` to do its pending work after the current callback ends. */
  schedule(group: GroupId): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined || this.#closed) return;
    this.#mark(replica);
    if (this.#scheduled || this.#turning) return;
    this.#scheduled = true;
    if (replica.isAlone) this.#clock.soon(this.#onScheduled);
    else this.#clock.defer(this.#onScheduled);
  }

  /** Delivers a consensus message to a group. */
  onMessage(group: GroupId, message: CoreMessage): void {
    this.#replicas.get(group)?.onMessage(message);
  }

  onConnected(peer: Hello): void {
    for (const replica of this.#replicas.values()) {
      replica.core.connectionOpened(peer.id, peer.recovering.includes(replica.group));
      this.schedule(replica.group);
    }
  }

  onDisconnected(peer: NodeId): void {
    for (const replica of this.#replicas.values()) {
      replica.core.connectionClosed(peer);
      this.schedule(replica.group);
    }
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const replica of this.#replicas.values()) replica.close();
  }

  #mark(replica: Replica): void {
    if (!replica.isDirty) this.#dirty.push(replica);
    replica.isDirty = true;
  }

  readonly #onScheduled = (): void => {
    this.#scheduled = false;
    this.#turn();
  };

  #turn(): void {
    if (this.#closed) return;
    this.#turning = true;
    let tickAt = Infinity;
    for (let round = 0; round < ROUNDS_MAX && this.#dirty.length > 0; round++) {
      const batch = this.#dirty;
      this.#dirty = [];
      for (const replica of batch) replica.isDirty = false;
      for (const replica of batch) replica.drain();
      this.#transport.flush();
      this.#journal.flush();
      if (this.#stopped()) return;
      for (const replica of batch) {
        if (!replica.isClosed) tickAt = Math.min(tickAt, replica.deadline());
      }
    }
    this.#turning = false;
    this.#transport.flush();
    for (const replica of this.#dirty) this.schedule(replica.group);
    this.#arm(tickAt);
  }

  /**
   * Returns `#closed`. After one direct check of the field, TypeScript assumes that it stays false,
   * although a callback may have set it. Calling a method avoids that assumption.
   */
  #stopped(): boolean {
    return this.#closed;
  }

  /** Sets the timer to `deadline`, unless it already fires sooner. */
  #arm(deadline: number): void {
    const at = Math.max(deadline, this.#tickedAt + TICK_MS);
    if (at >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = this.#clock.after(Math.max(0, at - this.#clock.now()), () => {
      this.#timer = null;
      this.#timerAt = Infinity;
      this.#tick();
    });
  }

  #tick(): void {
    if (this.#closed) return;
    const now = this.#clock.now();
    this.#tickedAt = now;
    for (const replica of this.#replicas.values()) {
      if (replica.deadline() > now) continue;
      replica.tick(now);
      this.#mark(replica);
    }
    this.#turn();
    if (this.#stopped()) return;
    let tickAt = Infinity;
    for (const replica of this.#replicas.values()) tickAt = Math.min(tickAt, replica.deadline());
    this.#arm(tickAt);
  }
}
