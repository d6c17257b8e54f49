/** Reports the dropped or replaced databases that have expired before the archive had their end. */

import { SPOOL_MS } from '../control/history-keeping.ts';
import type { Shared } from './backlogs.ts';
import type { Archived, Manifest } from './manifest.ts';

/**
 * Returns a function that counts and logs these gaps among the changes of the catalog. Call it
 * once the archive has `changed`. An erased database is no gap, since it ends before its time.
 */
export function expiredEndsReport(
  { parts, onGap }: Pick<Shared, 'parts' | 'onGap'>,
  { databases: known }: Pick<Manifest, 'databases'>,
  changed: Readonly<Record<string, Archived>>,
): () => void {
  const expired = Object.entries(changed).filter(([key, { ending, endedMs, settings }]) => {
    if (ending !== 'lost' || known[key]?.ending !== null || endedMs === null) return false;
    return parts.node.clock.isExpired(endedMs, Math.max(settings.historyMs ?? 0, SPOOL_MS));
  });
  return () => {
    for (const [, { name }] of expired) {
      onGap();
      const text = 'The archive has a gap: dropped or replaced content expired before its upload';
      parts.logger.warn?.(text, { database: name });
    }
  };
}
