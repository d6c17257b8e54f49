import type { NodeId } from '../../../src/base/pure/ids.ts';
import type { Participant } from '../participant.ts';
import { type Invariant, Violation } from '../watch.ts';

/**
 * Checks invariant I14: at no instant do two nodes both believe that they hold the leader lease
 * (the right to serve reads without contacting other nodes).
 */
export function leaseExclusion(group: {
  readonly participants: readonly Participant[];
}): Invariant {
  return {
    id: 'I14',
    onCore: (_world, _node, { after }) => {
      if (after.role !== 'leader') return;
      const holders: NodeId[] = [];
      for (const participant of group.participants) {
        if (participant.watched.core?.role === 'leader' && participant.holdsLease())
          holders.push(participant.id);
      }
      if (holders.length < 2) return;
      throw new Violation('I14', `${holders.join(' and ')} hold a lease at the same time`);
    },
  };
}
