import { QuorliteError } from '../base/errors.ts';
import type { Settle } from '../base/settle.ts';
import type { Replica } from '../replica/replica.ts';

/**
 * Maximum number of requests waiting for a leader or an entry. This leaves a quarter of the node's
 * request limit (`inFlightMax`) for requests that do not have to wait.
 */
export const WAITING_MAX = 3_072;

/** Rejects a request and returns true if too many requests are already waiting. */
export function refusesWait(
  { waiting }: Pick<Replica, 'waiting'>,
  settle: Pick<Settle<never>, 'reject'>,
): boolean {
  if (waiting < WAITING_MAX) return false;
  const text = `too many requests are waiting for a leader or a log entry (limit ${WAITING_MAX})`;
  settle.reject(new QuorliteError('overloaded', `${text}, try again later`));
  return true;
}
