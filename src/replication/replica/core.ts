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
