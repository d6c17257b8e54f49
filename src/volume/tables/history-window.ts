import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { retiredIn } from '../../cluster/history/holders.ts';
import { sinceMsOf } from '../../cluster/history/local-history.ts';
import { checkpointOf } from '../../database/history/recorder.ts';

/**
 * Returns the time from which this node has the history of all databases of a volume, or null if it
 * knows of none. It wakes no database, and does not touch a sick disk.
 */
export function oldestMomentMs(parts: Parts, volume: string): number | null {
  const { agent, node } = parts;
  const { catalog } = agent;
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  if (metadata === undefined || node.isWitness || node.opened.disks.problem !== null) return null;
  const records = [...catalog.volumes.values()].filter((one) => volumeOf(one) === volume);
  const windowMs = Math.min(...records.map(({ settings }) => settings.historyMs));
  const sinceMs = sinceMsOf(parts, [...(retiredIn(catalog).get(metadata.lineage) ?? []), metadata]);
  if (windowMs === 0 || sinceMs === null) return null;
  // The moments before the deletion of a SQLite file need its history too.
  const ended = catalog.retired.values().filter((one) => volumeOf(one) === volume);
  const cuts = [...records, ...ended].map((record) => cutMsOf(parts, record));
  return Math.max(sinceMs, node.clock.horizonMs(windowMs), ...cuts);
}

/** Returns where a database's history is cut off, or 0: moments before a new one do not need it. */
function cutMsOf({ node }: Parts, { id, begins, endedMs }: DatabaseRecord): number {
  const recorder = node.machines.get(id)?.recorder ?? null;
  const oldest = node.history.oldest(id) ?? (recorder && checkpointOf(recorder.main));
  if (oldest !== null) return oldest.index > begins ? oldest.clockMs : 0;
  return endedMs !== null && node.history.reachFrom(id, begins) === begins ? endedMs : 0;
}
