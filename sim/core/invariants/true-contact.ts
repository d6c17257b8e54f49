/**
 * Invariant I23: when heartbeats travel together, a follower's time since its last contact with a
 * leader is still true, and it still gives up a silent leader. That time bounds the staleness of
 * reads. This check takes the contacts from the network, and the senders' roles from their cores.
 */

import type { NodeId } from '../../../src/base/pure/ids.ts';
import { type Beat, decodeBeat } from '../../../src/replication/host/beats/wire.ts';
import type { Packet } from '../../../src/replication/peer/transport.ts';
import type { Replica } from '../../../src/replication/replica/replica.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { stateOf } from '../internals.ts';
import type { Participant } from '../participant.ts';
import { Violation } from '../watch.ts';

/** A vote restarts the election timer, so a silent leader may be kept for this many more checks. */
const OVERDUE_CHECKS_MAX = 25;

const ROUNDING_MS = 0.001;

/** What is known about one replica, on the clock of its node. */
interface Contact {
  /** The latest time at which it can have heard from a leader. */
  latestMs: number;
  overdueChecks: number;
}

/** Checks I23 for one Raft group. */
export class TrueContact {
  /** The beats whose senders did not lead the group. */
  readonly #empty = new Set<string>();
  readonly #contacts = new WeakMap<Replica, Contact>();

  onSent({ id, replica }: Participant, packet: Packet): void {
    const key = beatKey(id, packet);
    if (key === null || replica?.isLeader !== false) return;
    // A leader may make a heartbeat and step down in one turn, with or without beats.
    const { items = [] } = beatOf(packet) ?? {};
    if (!items.some(({ group, kind }) => group === replica.group && kind === 'once'))
      this.#empty.add(key);
  }

  /** Call it after the node has handled the packet. */
  onHandled({ replica, node }: Participant, from: NodeId, packet: Packet): void {
    const now = node.now();
    if (replica === null || now === null) return;
    const key = beatKey(from, packet);
    const isOwn = packet.kind === 'raft' && packet.group === replica.group;
    const isDirect = isOwn && ['append', 'heartbeat'].includes(packet.message.kind);
    if (isDirect || (key !== null && !this.#empty.has(key)))
      this.#contacts.set(replica, { latestMs: now, overdueChecks: 0 });
  }

  /** Call it once per heartbeat interval. */
  check({ id, replica, node }: Participant): void {
    const now = node.now();
    if (replica === null || now === null || replica.raft.role === 'leader') return;
    const contact = this.#contacts.get(replica);
    if (contact === undefined) return;
    const silentMs = now - contact.latestMs;
    const claimedMs = replica.raft.leaderContactAge(now);
    if (claimedMs < silentMs - ROUNDING_MS) {
      const text = `${id} claims a contact ${claimedMs} ms ago, but had none for ${silentMs} ms`;
      throw new Violation('I23', text);
    }
    const { leader, fitness, settings } = stateOf(replica.raft);
    const isOverdue = silentMs > 2 * settings.electionTimeoutMs;
    if (leader !== null && fitness === 'fit' && isOverdue) contact.overdueChecks++;
    if (contact.overdueChecks > OVERDUE_CHECKS_MAX)
      throw new Violation('I23', `${id} follows ${leader}, which is silent for ${silentMs} ms`);
  }
}

function beatKey(from: NodeId, packet: Packet): string | null {
  const beat = beatOf(packet);
  return beat === null ? null : `${from} ${beat.sentAtMs}`;
}

function beatOf(packet: Packet): Beat | null {
  return packet.kind === 'note' && packet.topic === TOPIC.beat ? decodeBeat(packet.body) : null;
}
