import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { ErrorCode } from '../../base/pure/errors.ts';
import type { Respond, Rpc, RpcOutcome } from '../peer/rpc.ts';
import type { Replica } from './replica.ts';

/** A request that only the leader of a group can execute. */
export interface LeaderQuestion {
  readonly topic: number;
  readonly timeoutMs: number;
  /** Encodes the request, if it goes to another node. */
  readonly encode: () => Uint8Array;
  /** Executes and answers the request, if this node is the leader. */
  readonly here: () => void;
  /** Returns the error code for a request without a response, or null for the usual one. */
  readonly codeOf?: (failure: Exclude<RpcOutcome, { kind: 'answered' }>) => ErrorCode | null;
}

/**
 * Gives a request to the leader, once. The error is `no-leader` if the request was not sent, and
 * `unknown-outcome` if its response is lost.
 */
export function askLeader(
  {
    replica,
    rpc,
  }: { readonly replica: Pick<Replica, 'isLeader' | 'leadership'>; readonly rpc: Rpc },
  { topic, timeoutMs, encode, here, codeOf }: LeaderQuestion,
  answer: Respond,
): void {
  if (replica.isLeader) return here();
  const { leader } = replica.leadership;
  if (leader === null) return answer('no-leader: leader not found', NO_BYTES);
  rpc.ask({ to: leader, topic, body: encode(), timeoutMs }, (outcome) => {
    if (outcome.kind === 'answered') return answer(outcome.error, outcome.body);
    const isLost = outcome.kind === 'lost';
    const code = codeOf?.(outcome) ?? (isLost ? 'unknown-outcome' : 'no-leader');
    const what = isLost ? 'The leader did not answer' : 'Cannot reach the leader';
    answer(`${code}: ${what}: ${outcome.reason}`, NO_BYTES);
  });
}
