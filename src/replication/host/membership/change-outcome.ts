import type { ErrorText } from '../../../base/pure/error-table.ts';
import type { ProposalOutcome } from '../../replica/outcome.ts';

/** The result of a membership change: null on success, otherwise `code: message`. */
export type MembershipOutcome = ErrorText | null;

const REFUSALS: Readonly<Partial<Record<string, string>>> = {
  pending: 'another membership change is in progress',
  'not-ready': 'the new leader has not committed a log entry yet',
  transferring: 'leadership is being transferred',
  overloaded: 'the leader is overloaded',
  removed: 'this node has been removed or is being removed',
};

/** Turns the outcome of a proposed configuration into the answer for whoever asked for it. */
export function explain(outcome: ProposalOutcome, detail: string): MembershipOutcome {
  switch (outcome.kind) {
    case 'applied':
      return null;
    case 'refused':
      if (outcome.reason === 'not-leader') return 'not-leader: This node is not the leader';
      return `membership: Cannot change the membership: ${describe(outcome.reason, detail)}`;
    case 'superseded':
      return 'superseded: Another leader took over before the change was stored';
    case 'unknown':
      return `unknown-outcome: Cannot tell whether the membership changed: ${outcome.reason}`;
  }
}

function describe(reason: string, detail: string): string {
  return detail === '' ? (REFUSALS[reason] ?? reason) : detail;
}
