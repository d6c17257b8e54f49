import { QuorliteError } from '../base/errors.ts';
import type { NodeId } from '../base/ids.ts';
import type { ProposalOutcome, RefusalReason } from '../replica/outcome.ts';
import { transactionEnded } from './open-transactions.ts';

/** Whether waiting a moment may help, and nothing was done. */
export function isPassing(outcome: ProposalOutcome): boolean {
  if (outcome.kind !== 'refused') return false;
  return outcome.reason === 'not-leader' || outcome.reason === 'transferring';
}

/** The error of whoever may not go to the leader, which is `leader` where that is known. */
export function notLeader(leader: NodeId | null = null): QuorliteError {
  const other = leader === null ? '' : `, ${leader} does`;
  return new QuorliteError('not-leader', `Cannot write here: this node does not lead${other}`);
}

/** The error of a write that may have happened. */
export function unknownOutcome(reason: string): QuorliteError {
  return new QuorliteError(
    'unknown-outcome',
    `Cannot tell whether the write happened: ${reason}. Read back before you try again`,
  );
}

/** The error of an outcome that is not success. */
export function errorOf(outcome: Exclude<ProposalOutcome, { kind: 'applied' }>): QuorliteError {
  switch (outcome.kind) {
    case 'unknown':
      return unknownOutcome(outcome.reason);
    case 'superseded':
      return new QuorliteError(
        'superseded',
        'leadership lost while committing log: another leader took over first, nothing was written',
      );
    case 'refused':
      return refusal(outcome.reason);
  }
}

function refusal(reason: RefusalReason): QuorliteError {
  switch (reason) {
    case 'not-leader':
    case 'transferring':
    case 'removed':
      return notLeader();
    case 'overloaded':
      return new QuorliteError(
        'overloaded',
        'Cannot take the write: too much is waiting for a majority. Try again later',
      );
    case 'ended':
      return transactionEnded('the leader has changed, and nothing of it has happened');
    case 'busy':
      return new QuorliteError(
        'timeout',
        'Cannot take the write: another one ran for so long that this one was not begun',
      );
    case 'stopping':
      return new QuorliteError('stopping', 'Cannot take the write: the node is stopping');
    case 'disk-full':
      return new QuorliteError(
        'disk-full',
        'Cannot take the write: the disk of the leader is full. Free some space; reads go on',
      );
    case 'short-chain':
      return new QuorliteError(
        'unavailable',
        'Cannot take the write: the chain has too few members. Start the nodes that are down, ' +
          'or lower its minimum',
      );
    case 'pending':
    case 'not-ready':
    case 'invalid':
      return new QuorliteError('not-ready', `Cannot take the write: ${reason}`);
  }
}
