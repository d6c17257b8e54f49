import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { READ_LEVELS } from '../../base/pure/read-level.ts';
import type { CommandOutcome, RefusalReason } from '../../replication/replica/outcome.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { transactionEnded } from './open-transactions.ts';

/** Whether the command was rejected because leadership is changing, so a retry is safe. */
export function isLeaderChanging(outcome: CommandOutcome): boolean {
  if (outcome.kind !== 'refused') return false;
  return outcome.reason === 'not-leader' || outcome.reason === 'transferring';
}

/** Returns the error for a write that this follower received and cannot forward to `leader`. */
export function notLeader(leader: NodeId | null = null): QuorliteError {
  const other = leader === null ? '' : `, ${leader} is`;
  return new QuorliteError('not-leader', `Cannot write here: this node is not the leader${other}`);
}

/** Returns the error for a write that may or may not have been committed. */
export function unknownOutcome(reason: string): QuorliteError {
  return new QuorliteError(
    'unknown-outcome',
    `Cannot tell whether the write happened: ${reason}. Check the data before you try again`,
  );
}

/** Returns the error to report for a write that failed or whose outcome is unknown. */
export function errorOf(outcome: Exclude<CommandOutcome, { kind: 'applied' }>): QuorliteError {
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
    case 'declined':
      return outcome.isCommitted || outcome.error.code !== 'already-done'
        ? outcome.error
        : unknownOutcome('an earlier attempt was executed, but may not have been committed');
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
        'Cannot accept the write: too many writes are waiting to be replicated. Try again later',
      );
    case 'ended':
      return transactionEnded('the leader has changed, so the transaction was rolled back');
    case 'damaged':
      return transactionEnded('the database on the leader is damaged, so it was rolled back');
    case 'busy':
      return new QuorliteError(
        'timeout',
        'Cannot accept the write: it timed out while waiting for another write',
      );
    case 'stopping':
      return new QuorliteError('stopping', 'Cannot accept the write: the node is stopping');
    case 'disk-full':
      return new QuorliteError(
        'disk-full',
        'Cannot accept the write: the disk of the leader is full. Free some space; reads continue',
      );
    case 'short-chain':
      return new QuorliteError(
        'unavailable',
        'Cannot accept the write: the replication chain has too few members. ' +
          'Start the nodes that are down, or lower the minimum chain length (--chain-minimum)',
      );
    case 'pending':
      return new QuorliteError('not-ready', 'Another cluster membership change is in progress');
    case 'not-ready':
      return new QuorliteError('not-ready', 'Cannot accept the write: the leader is not ready');
    case 'invalid':
      return new QuorliteError('not-ready', 'The requested cluster membership change is invalid');
  }
}

/** Returns the error of a read whose level the types forbid. */
export function unknownLevel(level: unknown): QuorliteError {
  const text = `Cannot read at the level ${String(level)}: use one of ${READ_LEVELS.join(', ')}`;
  return new QuorliteError('invalid-request', text);
}

/** Returns the error of a read on a replica that was closed. */
export function stopping(): QuorliteError {
  return new QuorliteError('stopping', 'Cannot read: the node is stopping');
}

/** Returns the error of a request that only this node could serve, while its disk is sick. */
export function sickDisk(): QuorliteError {
  const text = 'store not ready: the disk of this node hangs, is slow or is full. Ask another node';
  return new QuorliteError('not-ready', text);
}

/** Returns the error of a read that was not confirmed in time. */
export function unconfirmed({ damaged, isChain }: Replica): QuorliteError {
  if (damaged) return damagedHere();
  if (!isChain)
    return new QuorliteError(
      'no-leader',
      'leader not found: this read requires a majority of the nodes to confirm the leader',
    );
  return new QuorliteError(
    'unavailable',
    'Cannot read here: this node cannot reach the coordinator (the node that manages the ' +
      'replication chain) or the last node of the chain. ' +
      'This node may have been removed from the chain. Ask another node',
  );
}

/** Returns the error of a read on a damaged copy. */
export function damagedHere(): QuorliteError {
  return new QuorliteError(
    'corrupt',
    'Cannot read here: the local database file is damaged. This node is waiting for a copy ' +
      'from a peer. Ask another node',
  );
}

/** Returns the error of a write that needs a voter whose disk is full. */
export function voterIsFull(voter: NodeId): QuorliteError {
  const cause = `a majority needs ${voter}, whose disk is full`;
  const text = `Cannot accept the write: ${cause}. Free some space; reads continue`;
  return new QuorliteError('disk-full', text);
}
