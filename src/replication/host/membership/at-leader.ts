import { encodeText, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import { rpcOver } from '../../peer/rpc.ts';
import { askLeader, type LeaderQuestion } from '../../replica/ask-leader.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Fields } from './join.ts';

/** Timeout for requests that do not specify one. */
const TIMEOUT_MS = 10_000;

/** A request that only the group's leader can execute, with its response callback. */
export interface LeaderRequest {
  readonly topic: number;
  readonly fields: Fields;
  readonly deadline: number;
  readonly answer: Answer;
}

/** Creates a request whose timeout starts now. */
export function requestOf(
  { topic, fields, answer }: Omit<LeaderRequest, 'deadline'>,
  clock: Clock,
): LeaderRequest {
  const { timeoutMs } = fields;
  const patience = typeof timeoutMs === 'number' ? timeoutMs : TIMEOUT_MS;
  return { topic, fields, deadline: clock.now() + patience, answer };
}

/**
 * Calls `here` if this node leads the group; otherwise forwards the request to the leader. A
 * request is forwarded only once, because two nodes may each think that the other is the leader.
 */
export function atLeader(
  replica: Pick<Replica, 'group' | 'isLeader' | 'leadership'>,
  { topic, fields, deadline, answer }: LeaderRequest,
  { calls, clock }: { readonly calls: Calls; readonly clock: Clock },
  here: () => void,
): void {
  if (!replica.isLeader && fields['forwarded'] === true)
    return answer('not-leader: This node is not the leader', NO_BYTES);
  const timeoutMs = Math.max(1, deadline - clock.now());
  const question: LeaderQuestion = {
    topic,
    timeoutMs,
    encode: () => encodeText(JSON.stringify({ ...fields, timeoutMs, forwarded: true })),
    here,
    codeOf: ({ cause }) => (cause === 'stopping' ? 'no-leader' : null),
  };
  askLeader({ replica, rpc: rpcOver(calls, replica.group) }, question, answer);
}
