/** Lets the checks see a process whose heartbeats travel together, and its quiet groups. */

import type { Clock } from '../../src/base/pure/clock.ts';
import type { NodeId } from '../../src/base/pure/ids.ts';
import { decodeBeatReply } from '../../src/replication/host/beats/wire.ts';
import type { NodeHost } from '../../src/replication/host/node-host.ts';
import type { Packet, TransportEvents } from '../../src/replication/peer/transport.ts';
import { TOPIC } from '../../src/replication/replica/topics.ts';
import type { SimulatedNode } from './node.ts';
import type { Participant } from './participant.ts';
import type { Setup } from './plan.ts';

/** Whether a node sends beats. Otherwise it only answers them, as one with few groups does. */
export function sendsBeats({ beats }: Setup, node: SimulatedNode): boolean {
  return beats === 'all' || (beats === 'mixed' && node.number !== 1);
}

/** Starts the periodic checks. Returns what the transport must call instead of `host`. */
export function watchBeats(
  host: NodeHost,
  parts: { readonly node: SimulatedNode; readonly clock: Clock; readonly setup: Setup },
): TransportEvents {
  const { node, clock, setup } = parts;
  const participants = node.participants.filter(({ group }) => group.chain === null);
  const check = (): void => {
    clock.after(setup.heartbeatIntervalMs, check);
    for (const participant of participants) {
      const { group, replica } = participant;
      group.contact.check(participant);
      if (replica?.isQuiet !== true) continue;
      group.watch.count(replica.isLeader ? 'quietLeaders' : 'quietFollowers');
      group.watch.onDrained(participant);
    }
  };
  check();
  return {
    onPacket: (from, packet) => {
      for (const participant of participants) showReplies(participant, from, packet);
      host.onPacket(from, packet);
      for (const one of participants) one.group.contact.onHandled(one, from, packet);
    },
    onConnected: (peer) => host.onConnected(peer),
    onDisconnected: (peer) => host.onDisconnected(peer),
    admit: (peer) => host.admit(peer),
    onRefused: (address, reason) => host.onRefused(address, reason),
  };
}

/** Shows the invariants which replies of the group the reply to a beat stands for. */
function showReplies(participant: Participant, from: NodeId, packet: Packet): void {
  if (packet.kind !== 'note' || packet.topic !== TOPIC.beatReply) return;
  const { id: to, number, group, replica } = participant;
  const reply = decodeBeatReply(packet.body);
  if (reply === null || replica === null) return;
  const terms = reply.items.filter((item) => item.group === group.id).map(({ term }) => term);
  if (replica.isQuiet && reply.confirmation?.unconfirmed.includes(group.id) === false)
    terms.push(replica.raft.currentTerm);
  const rest = { from, to, recovering: false, fit: true, readSequence: 0, sentAtMs: 0 };
  for (const term of terms) {
    const message = { kind: 'heartbeat-reply', term, ...rest } as const;
    group.watch.onDelivered(number, from, { kind: 'raft', group: group.id, message });
  }
}
