import type { Clock } from '../../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Message } from '../../raft/message.ts';
import type { Quiet } from '../../raft/state.ts';
import type { Replica } from '../../replica/replica.ts';

/** What both ends of the beats need from their host. */
export interface BeatPort {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly intervalMs: number;
  /** After this long without a note, the groups that rely on it run their own timers again. */
  readonly silenceMs: number;
  replica(group: GroupId): Replica | undefined;
  /** Stops the ticks of a replica. */
  beginQuiet(replica: Replica, quiet: Quiet): void;
  /** Starts them again. The host calls `onQuietEnded` of both ends. */
  endQuiet(replica: Replica): void;
  send(to: NodeId, topic: number, body: Uint8Array): void;
  /** Handles a message as if it had come in a packet of its own, which may wake its group. */
  deliver(group: GroupId, message: Message): void;
}
