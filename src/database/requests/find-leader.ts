import { QuorliteError } from '../../base/pure/errors.ts';
import type { Database } from './database.ts';
import type { DatabaseStatus, NodeView } from './request.ts';

/** Time to wake a database and elect its leader. A probe of a load balancer waits little longer. */
const FIND_MS_MAX = 3_000;

/**
 * Returns the leader of a database, or null if it has none. Afterwards, `readiness()` and
 * `status()` are current too.
 *
 * `Database.leader` is enough only if the database is in memory on this node. One that sleeps has
 * no leader until it is woken, and a node without a copy hears of a leader only in an answer.
 */
export async function findLeader(database: Database, timeoutMs: number): Promise<NodeView | null> {
  try {
    if (isOutOfSight(database.status())) await database.caughtUp(Math.min(timeoutMs, FIND_MS_MAX));
  } catch (error) {
    if (error instanceof QuorliteError) return null;
    throw error;
  }
  return database.leader();
}

/** A database that sleeps has a group, but no replica, like one on a node that is still joining. */
function isOutOfSight({ role, group }: DatabaseStatus): boolean {
  return role === 'outside' || (role === 'joining' && group !== null);
}
