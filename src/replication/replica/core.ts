import type { Chain } from '../chain/chain.ts';
import type { ChainMessage } from '../chain/message.ts';
import type { Message } from '../raft/message.ts';
import type { Raft } from '../raft/raft.ts';

/** The consensus implementation that orders a group's log entries: Raft or chain replication. */
export type Core = Raft | Chain;

/** A Raft or chain replication message between the members of a group. */
export type CoreMessage = Message | ChainMessage;

/** Passes `message` to `core`. Drops a Raft message sent to a chain, and vice versa. */
export function deliver(core: Core, message: CoreMessage, now: number): void {
  if ('epoch' in message) {
    if (core.protocol === 'chain') core.step(message, now);
  } else if (core.protocol === 'raft') core.step(message, now);
}

/** Whether another member serves the group's requests if this node's disk is sick. */
export function isDispensable({ role, protocol, config }: Core): boolean {
  if (role !== 'leader') return config.members.length > 1;
  // The head of a chain learns of its successor from the catalog, which a hung disk holds up.
  return protocol === 'chain' && config.voters.length > 1;
}
