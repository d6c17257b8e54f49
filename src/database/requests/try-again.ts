import type { Clock } from '../../base/pure/clock.ts';
import type { Replica } from '../../replication/replica/replica.ts';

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
