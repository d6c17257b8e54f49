import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { Replica } from '../../replication/replica/replica.ts';

/**
 * Maximum number of requests that may wait for a leader or for a log entry to be applied. It is
 * three quarters of the node's limit on concurrent requests, which leaves room for requests that
 * can be answered immediately.
 */
export const WAITING_MAX = 3_072;

/** If too many requests are already waiting, rejects this request and returns true. */
export function rejectIfOverloaded(
  { waiting }: Pick<Replica, 'waiting'>,
  settle: Pick<Settle<never>, 'reject'>,
): boolean {
  if (waiting < WAITING_MAX) return false;
  const text = `too many requests are waiting for a leader or replication (limit ${WAITING_MAX})`;
  settle.reject(new QuorliteError('overloaded', `${text}, try again later`));
  return true;
}

/** The retry delay. Polling is needed because no event signals that a leader is reachable again. */
const RETRY_MS = 20;

/**
 * Schedules the retry of a request that found no leader: calls `again` on a leader change or after
 * a short delay. Returns a cancel function.
 */
export function tryAgain(
  { replica, clock }: { readonly replica: Replica; readonly clock: Clock },
  again: () => void,
): () => void {
  const timer = clock.after(RETRY_MS, () => {
    endWait();
    again();
  });
  const endWait = replica.whenLeaderChanges(() => {
    timer.cancel();
    again();
  });
  return () => {
    endWait();
    timer.cancel();
  };
}
