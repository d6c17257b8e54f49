import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Hello, Packet, Transport } from '../peer/transport.ts';
import type { Index } from '../raft/entry.ts';
import { UnreadableEntry } from '../raft/log-memory.ts';
import type { CoreMessage } from '../replica/core.ts';
import type { Replica } from '../replica/replica.ts';
import { TOPIC } from '../replica/topics.ts';
import type { BeatPort } from './beats/port.ts';
import { BeatReceiver } from './beats/receiver.ts';
import { BeatSender } from './beats/sender.ts';
import { decodeBeat, decodeBeatReply } from './beats/wire.ts';
import { type EntryBlobs, HeldAppends } from './entry-blobs.ts';
import { CLUSTER_GROUP, type NodeHostOptions } from './node-ports.ts';
import type { StateGuard } from './state-guard.ts';

/**
 * Maximum number of passes over the replicas before yielding to the event loop. More than one may
 * be needed, because a completed disk write can give a replica new work.
 */
const ROUNDS_MAX = 8;

/** Minimum interval between timer ticks, so that nearly equal deadlines share one tick. */
const TICK_MS = 4;

/** With fewer groups, separate heartbeats cost too little to matter. */
const BEAT_GROUPS_MIN = 8;

/** How often the quiet replicas are checked for a periodic checkpoint that is due. */
const QUIET_TICK_MS = 1000;

type BeatOptions = Pick<
  NodeHostOptions,
  'id' | 'heartbeatIntervalMs' | 'electionTimeoutMs' | 'beatGroupsMin'
>;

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
 *
 * The heartbeats to each other node travel together (`beats/sender.ts`). A replica that has nothing
 * else to do becomes quiet, and gets neither ticks nor turns until it has work or a message.
 */
export class Host {
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #journal: Flushable;
  readonly #replicas = new Map<GroupId, Replica>();
  /** The replicas that are not quiet. */
  readonly #ticking = new Set<Replica>();
  readonly #sender: BeatSender;
  readonly #receiver: BeatReceiver;
  readonly #held: HeldAppends | null;
  readonly #stateGuard: (() => StateGuard) | undefined;
  readonly #beatGroupsMin: number;
  #quietTickAt = 0;
  /** The replicas that have work, each once: those whose `isDirty` is set. */
  #dirty: Replica[] = [];
  #scheduled = false;
  #turning = false;
  #timer: Timer | null = null;
  #timerAt = Infinity;
  #tickedAt = 0;
  #closed = false;

  /** `deliver` gets the messages that arrive inside beats, as packets. */
  constructor(
    ports: {
      readonly clock: Clock;
      readonly transport: Transport;
      readonly journal: Flushable;
      readonly logger: Logger;
      readonly entryBlobs?: (() => EntryBlobs) | undefined;
      readonly stateGuard?: (() => StateGuard) | undefined;
    },
    options: BeatOptions,
    deliver: (from: NodeId, packet: Packet) => void,
  ) {
    this.#clock = ports.clock;
    this.#transport = ports.transport;
    this.#journal = ports.journal;
    this.#stateGuard = ports.stateGuard;
    this.#beatGroupsMin = options.beatGroupsMin ?? BEAT_GROUPS_MIN;
    const port: BeatPort = {
      self: options.id,
      clock: ports.clock,
      intervalMs: options.heartbeatIntervalMs,
      silenceMs: options.electionTimeoutMs / 2,
      replica: (group) => this.#replicas.get(group),
      beginQuiet: (replica, quiet) => {
        replica.raft.beginQuiet(quiet);
        replica.isQuiet = true;
        this.#ticking.delete(replica);
      },
      endQuiet: (replica) => this.#endQuiet(replica),
      send: (to, topic, body) => {
        ports.transport.send(to, { kind: 'note', group: CLUSTER_GROUP, topic, body });
      },
      deliver: (group, message) => deliver(message.from, { kind: 'raft', group, message }),
    };
    this.#sender = new BeatSender(port);
    this.#receiver = new BeatReceiver(port);
    const { clock, logger, entryBlobs } = ports;
    const onComplete = (replica: Replica, append: CoreMessage): void =>
      this.#deliver(replica, append);
    const onNoRoom = (group: GroupId, commit: Index): void => {
      this.#replicas.get(group)?.room.onRefusal(commit);
      ports.stateGuard?.().onNoRoom(group);
    };
    this.#held = entryBlobs
      ? new HeldAppends({ clock, logger, entryBlobs, deliver: onComplete, onNoRoom })
      : null;
  }

  /** Registers a replica and starts running it. */
  add(replica: Replica): void {
    this.#replicas.set(replica.group, replica);
    this.#ticking.add(replica);
    if (this.#replicas.size >= this.#beatGroupsMin) this.#sender.start();
    this.schedule(replica.group);
  }

  /** Unregisters and closes a replica. */
  remove(replica: Replica): void {
    this.#endQuiet(replica);
    this.#ticking.delete(replica);
    this.#replicas.delete(replica.group);
    replica.close();
  }

  /** Schedules the replica of `group` to do its pending work after the current callback ends. */
  schedule(group: GroupId): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined || this.#closed) return;
    this.#endQuiet(replica);
    this.#mark(replica);
    if (this.#scheduled || this.#turning) return;
    this.#scheduled = true;
    if (replica.isAlone) this.#clock.soon(this.#onScheduled);
    else this.#clock.defer(this.#onScheduled);
  }

  /** Delivers a consensus message to a group. */
  onMessage(group: GroupId, message: CoreMessage): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined) return;
    // The leader repeats an append that gets no reply.
    if (message.kind === 'append' && this.#stateGuard?.().holdsBack(group) === true)
      return replica.room.onRefusal(message.commit);
    if (message.kind === 'append' && this.#held !== null) this.#held.take(replica, message);
    else this.#deliver(replica, message);
  }

  /** Handles a Raft message, a beat or its reply. Returns false for any other packet. */
  onPacket(from: NodeId, packet: Packet): boolean {
    if (packet.kind === 'raft') this.onMessage(packet.group, packet.message);
    else if (packet.kind !== 'note') return false;
    else if (packet.topic === TOPIC.beat) this.#onBeat(from, packet.body);
    else if (packet.topic === TOPIC.beatReply) this.#onBeatReply(from, packet.body);
    else return false;
    return true;
  }

  /** Lets a message travel with a beat or its reply. Returns false if the caller must send it. */
  addToBeat(group: GroupId, message: CoreMessage): boolean {
    if (message.kind === 'heartbeat') return this.#sender.take(group, message);
    return message.kind === 'heartbeat-reply' && this.#receiver.take(group, message);
  }

  onConnected(peer: Hello): void {
    for (const replica of this.#replicas.values()) {
      this.#endQuiet(replica);
      replica.core.connectionOpened(peer.id, peer.recovering.includes(replica.group));
      this.schedule(replica.group);
    }
    this.#sender.onConnected(peer.id);
    this.#receiver.forget(peer.id);
  }

  onDisconnected(peer: NodeId): void {
    for (const replica of this.#replicas.values()) {
      this.#endQuiet(replica);
      replica.core.connectionClosed(peer);
      this.schedule(replica.group);
    }
    this.#held?.onDisconnected(peer);
    this.#sender.onDisconnected(peer);
    this.#receiver.forget(peer);
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const replica of this.#replicas.values()) replica.close();
  }

  /** A note that cannot be read counts as lost. */
  #onBeat(from: NodeId, body: Uint8Array): void {
    const beat = decodeBeat(body);
    if (beat === null) return;
    this.#receiver.onBeat(from, beat);
    this.#arm(this.#receiver.dueMs);
    if (!this.#scheduled) this.#flush();
  }

  #onBeatReply(from: NodeId, body: Uint8Array): void {
    const reply = decodeBeatReply(body);
    if (reply !== null) this.#sender.onReply(from, reply);
  }

  #deliver(replica: Replica, message: CoreMessage): void {
    this.#endQuiet(replica);
    replica.onMessage(message);
  }

  #endQuiet(replica: Replica): void {
    if (!replica.isQuiet) return;
    replica.raft.endQuiet({ now: this.#clock.now(), heartbeatDueMs: this.#sender.dueMs });
    replica.isQuiet = false;
    this.#ticking.add(replica);
    this.#sender.onQuietEnded(replica);
    this.#receiver.onQuietEnded(replica);
    this.#arm(replica.deadline());
  }

  #flush(): void {
    this.#sender.flush(this.#ticking);
    this.#receiver.flush();
    this.#transport.flush();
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
      for (const replica of batch) drain(replica);
      this.#flush();
      this.#journal.flush();
      if (this.#stopped()) return;
      for (const replica of batch) {
        if (!replica.isClosed && !replica.isQuiet) tickAt = Math.min(tickAt, replica.deadline());
      }
    }
    this.#turning = false;
    this.#flush();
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
    if (at >= this.#timerAt || this.#closed) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    // tidy-allow scopes: this timer is part of the loop that every write passes through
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
    if (now >= this.#quietTickAt) {
      this.#quietTickAt = now + QUIET_TICK_MS;
      for (const replica of this.#replicas.values()) if (replica.isQuiet) replica.tickQuietly(now);
    }
    this.#receiver.tick(now);
    this.#sender.tick(now);
    for (const replica of this.#ticking) {
      if (replica.deadline() > now) continue;
      replica.tick(now);
      this.#mark(replica);
    }
    this.#turn();
    if (this.#stopped()) return;
    let tickAt = Math.min(this.#sender.dueMs, this.#receiver.dueMs);
    for (const replica of this.#ticking) tickAt = Math.min(tickAt, replica.deadline());
    this.#arm(tickAt);
  }
}

/** The other groups of the turn still send their messages while the node stops. */
function drain(replica: Replica): void {
  try {
    replica.drain();
  } catch (error) {
    if (!(error instanceof UnreadableEntry)) throw error;
  }
}
