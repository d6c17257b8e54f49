/** Where the log of new content begins, so that no old position can be taken for a new one. */

import { below, type Random } from '../../base/pure/prng.ts';
import type { Index } from '../../replication/raft/entry.ts';

/**
 * When a database is replaced, the new log starts this far above the old one. A client may still
 * have an index of the old log. A read must not wait for it, and a stream must not resume there.
 */
export const INDEX_GAP = 1_000_000_000;

/** An index has at most 15 digits, so a database can be recovered some 20,000 times. */
const GAPS_MAX = 100;

/**
 * Returns an index far above `last`, for content that another cluster may have continued. Nobody
 * knows which indexes that has used, but hardly any near a random one.
 */
export function farAbove(last: Index, random: Random): Index {
  return last + INDEX_GAP * (1 + below(random, GAPS_MAX)) + below(random, INDEX_GAP);
}
