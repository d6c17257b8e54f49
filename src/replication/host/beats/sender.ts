/**
 * The leaders' end of the beats. A *beat* carries one interval's heartbeats from this node to
 * another. A quiet leader's heartbeat is sent once, as *standing*, and each later beat repeats it
 * without naming it. These invariants make that equal to separate heartbeats:
 *
 * - The first beat after a group's quiet has ended replaces or ends its standing heartbeat.
 * - A link's pulse advances only after the groups that a reply does not confirm have left it.
 */

import { must } from '../../../base/pure/assert.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Heartbeat } from '../../raft/message.ts';
import type { Pulse } from '../../raft/state.ts';
import { nextHeartbeatAt } from '../../raft/timing.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { BeatPort } from './port.ts';
import { type BeatItem, type BeatReply, type Confirmation, encodeBeat, ITEMS_MAX } from './wire.ts';

const ENDED = { kind: 'ended', fit: true, term: 0, commit: 0, readSequence: 0 } as const;

/** The state of one connection. */
interface Link {
  readonly peer: NodeId;
  readonly pulse: Pulse;
  readonly quiet: Set<Replica>;
  /** What the next beat says. */
  readonly items: Map<GroupId, BeatItem>;
  sequence: number;
  /** `Confirmation.since` of the latest reply. Null until the peer has answered a beat. */
  since: number | null;
}

/** Sends the beats. In each tick, call `tick`, let the replicas send, and then call `flush`. */
export class BeatSender {
  /** When the next beat is due. Infinity until `start`. */
  dueMs: number = Infinity;
  readonly #port: BeatPort;
  readonly #links = new Map<NodeId, Link>();
  /** The time of the beat whose heartbeats are being collected. */
  #beatAtMs: number | null = null;

  constructor(port: BeatPort) {
    this.#port = port;
  }

  start(): void {
    const { clock, intervalMs } = this.#port;
    this.dueMs = Math.min(this.dueMs, nextHeartbeatAt(clock.now(), { intervalMs }));
  }

  /** No replica may be quiet during this call, or during `onDisconnected`. */
  onConnected(peer: NodeId): void {
    this.#links.set(peer, {
      peer,
      pulse: { heardMs: -Infinity, sentAtMs: -Infinity },
      quiet: new Set(),
      items: new Map(),
      sequence: 0,
      since: null,
    });
  }

  onDisconnected(peer: NodeId): void {
    this.#links.delete(peer);
  }

  /** Begins a beat if one is due. */
  tick(now: number): void {
    if (now < this.dueMs) return;
    for (const link of this.#links.values()) if (this.#isSilent(link, now)) this.#endAll(link);
    this.#beatAtMs = now;
    this.dueMs = nextHeartbeatAt(now, this.#port);
  }

  /** Adds a heartbeat to the current beat. Returns false if the caller must send it. */
  take(group: GroupId, { to, term, commit, readSequence }: Heartbeat): boolean {
    if (this.#beatAtMs === null) return false;
    const link = this.#links.get(to);
    if (link === undefined) return false;
    link.items.set(group, { group, kind: 'once', fit: true, term, commit, readSequence });
    return true;
  }

  /** Sends the current beat, if any. The idle leaders among `ticking` become quiet with it. */
  flush(ticking: Iterable<Replica>): void {
    const now = this.#beatAtMs;
    if (now === null) return;
    this.#beatAtMs = null;
    for (const replica of ticking)
      if (replica.isReady && replica.mayBeQuiet) this.#tryQuiet(replica, now);
    for (const link of this.#links.values())
      if (link.items.size > 0 || link.quiet.size > 0) this.#send(link, now);
  }

  onQuietEnded(replica: Replica): void {
    const { group } = replica;
    for (const { quiet, items } of this.#links.values())
      if (quiet.delete(replica)) items.set(group, { group, ...ENDED });
  }

  onReply(from: NodeId, { confirmation, items }: BeatReply): void {
    const link = this.#links.get(from);
    if (link === undefined) return;
    const { self: to, clock } = this.#port;
    const now = clock.now();
    if (confirmation !== null) this.#onConfirmation(link, confirmation, now);
    for (const { group, term, recovering, fit, readSequence, sentAtMs } of items) {
      const kind = 'heartbeat-reply';
      const reply = { kind, from, to, term, recovering, fit, readSequence, sentAtMs } as const;
      const replica = this.#port.replica(group);
      if (replica?.isQuiet === true && replica.raft.isRepeatedReply(reply))
        replica.raft.step(reply, now);
      else this.#port.deliver(group, reply);
    }
  }

  #onConfirmation(link: Link, { since, sentAtMs, unconfirmed }: Confirmation, now: number): void {
    if (sentAtMs <= link.pulse.sentAtMs) return;
    // The peer has missed a note, and has forgotten all standing heartbeats.
    if (since !== link.since) this.#endAll(link);
    for (const group of unconfirmed) {
      const replica = this.#port.replica(group);
      if (replica !== undefined && link.quiet.has(replica)) this.#port.endQuiet(replica);
    }
    link.since = since;
    link.pulse.heardMs = now;
    link.pulse.sentAtMs = sentAtMs;
  }

  #tryQuiet(replica: Replica, now: number): void {
    const { group, raft } = replica;
    const peers = raft.quietPeers((id) => this.#links.has(id));
    if (peers === null) return;
    const standing = new Map<Link, BeatItem>();
    for (const { id, fit } of peers) {
      const link = must(this.#links.get(id), () => `${id} is not connected`);
      const item = link.items.get(group);
      if (item?.kind !== 'once' || this.#isSilent(link, now)) return;
      standing.set(link, { ...item, kind: 'standing', fit });
    }
    const pulses = new Map<NodeId, Pulse>();
    for (const [link, item] of standing) {
      link.items.set(group, item);
      link.quiet.add(replica);
      pulses.set(link.peer, link.pulse);
    }
    this.#port.beginQuiet(replica, { kind: 'leader', sinceMs: now, pulses });
  }

  #isSilent({ pulse }: Link, now: number): boolean {
    return now >= pulse.heardMs + this.#port.silenceMs;
  }

  #endAll({ quiet }: Link): void {
    for (const replica of quiet) this.#port.endQuiet(replica);
  }

  #send(link: Link, sentAtMs: number): void {
    const rest = [...link.items.values()];
    link.items.clear();
    do {
      const items = rest.splice(0, ITEMS_MAX);
      link.sequence++;
      const beat = { sequence: link.sequence, sentAtMs, isLast: rest.length === 0, items };
      this.#port.send(link.peer, TOPIC.beat, encodeBeat(beat));
    } while (rest.length > 0);
  }
}
