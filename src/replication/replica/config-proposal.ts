import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { ConfigChange } from '../raft/config.ts';
import type { Raft } from '../raft/raft.ts';
import type { ProposalOutcome } from './outcome.ts';
import type { Proposals } from './proposals.ts';

/** Gets the outcome of a membership change, and the explanation of a refusal. */
export type ConfigDone = (outcome: ProposalOutcome, detail: string) => void;

/** Proposes a membership change. Returns whether the log has taken it. `done` is called later. */
export function proposeChange(
  parts: { readonly raft: Raft; readonly proposals: Proposals; readonly clock: Clock },
  request: { readonly change: ConfigChange; readonly deadline: number; readonly done: ConfigDone },
): boolean {
  const { change, deadline, done } = request;
  const result = parts.raft.changeConfig(change);
  if (!result.ok) {
    const { reason, leader, detail } = result;
    parts.clock.defer(() => done({ kind: 'refused', reason, leader }, detail));
    return false;
  }
  const onOutcome = (outcome: ProposalOutcome): void => done(outcome, '');
  const waiter = { result: NO_BYTES, deadline, done: onOutcome };
  parts.proposals.accepted([waiter], result.first, result.term);
  return true;
}
