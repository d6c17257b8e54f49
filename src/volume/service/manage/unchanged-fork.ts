/** Finds out whether a volume is only a copy of another, so that its drop needs no undo. */

import { isOperational } from '../../../base/system/failures.ts';
import { originalOf } from '../../../cluster/catalog/dropped-volumes.ts';
import { holdingOf } from '../../../cluster/catalog/holdings.ts';
import type { DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { volumeOf } from '../../../cluster/catalog/volume-rules.ts';
import type { HistoryCut } from '../../../database/history/cuts.ts';
import { Pace } from '../../../database/history/pace.ts';
import type { StoredFork } from '../../../sqlite/request/database-settings.ts';
import type { VolumeParts } from '../../tables/group.ts';
import { UnreadableFile } from '../../tables/local-folder.ts';
import type { VolumeSnapshots } from '../snapshots.ts';
import { FilesDigest, isRegularFile } from './files-digest.ts';
import { entriesIn } from './image.ts';

type ForkParts = VolumeParts & { readonly snapshots: VolumeSnapshots };

/** What was found. It holds while the fork has this tenure, and the original this group. */
export interface UnchangedFork {
  readonly fork: StoredFork;
  readonly original: DatabaseRecord;
  readonly tenure: number;
}

/** Returns null if the volume may have anything of its own, or in any doubt. */
export async function findUnchangedFork(
  parts: ForkParts,
  metadata: DatabaseRecord,
): Promise<UnchangedFork | null> {
  const { agent, scope } = parts;
  if (!sparesSpace(parts, metadata)) return null;
  const fork = metadata.settings.attached?.fork;
  const original = originalOf(agent.catalog, metadata);
  if (fork === undefined || original === null || !hasMoment(parts, original, fork)) return null;
  const { node, isLost, term: tenure } = holdingOf(agent.catalog, String(volumeOf(metadata)));
  // A lost holder may still write, and a volume that was restored has other states to go back to.
  if (node !== null || isLost || metadata.id !== metadata.lineage) return null;
  const isSame = await hasFirstFiles(parts, metadata, fork).catch(
    scope.tolerate(isOperational, (error) => error instanceof UnreadableFile),
  );
  return isSame === true ? { fork, original, tenure } : null;
}

/**
 * Whether a backup job's copies must not pile up: on Kubernetes, and with `--keep-free`. Elsewhere,
 * programs that were written for earlier releases can bring back any volume.
 */
function sparesSpace({ node }: ForkParts, metadata: DatabaseRecord): boolean {
  return metadata.settings.attached?.claim !== undefined || node.history.line.bytes > 0;
}

/**
 * A fork that has outlived the original's history is the last copy of its moment. That history
 * gives way to the line at once, but then so would the undo of a fork of the present.
 */
function hasMoment(
  { node, agent }: ForkParts,
  original: DatabaseRecord,
  fork: StoredFork,
): boolean {
  const { historyMs } = original.settings;
  if (historyMs === 0 || node.clock.isOlder(fork.clockMs, historyMs)) return false;
  if (!node.history.records(original.id)) return false;
  const { databases, retired } = agent.catalog;
  const cuts = [...node.history.cuts.all].flatMap(([id, cut]) => {
    const record = databases.get(id) ?? retired.get(id);
    return record !== undefined && volumeOf(record) === fork.volume ? cut : [];
  });
  const takesMoment = ({ cause, untilMs }: HistoryCut): boolean =>
    fork.isPast || (untilMs >= fork.clockMs && cause !== 'space' && cause !== 'undo');
  return !cuts.some(takesMoment);
}

async function hasFirstFiles(
  { snapshots, clock, scope }: ForkParts,
  metadata: DatabaseRecord,
  fork: StoredFork,
): Promise<boolean> {
  const hasClaim = metadata.settings.attached?.claim !== undefined;
  const pace = new Pace(clock, scope.signal);
  using snapshot = await snapshots.take(String(volumeOf(metadata)), []);
  // Most changes show without reading any content.
  const listed = new FilesDigest(hasClaim);
  await drain(listed.watch(entriesIn(snapshot.image, pace)), pace);
  if (listed.names !== fork.names) return false;
  const read = new FilesDigest(hasClaim);
  const seen = new Set<string | null>();
  for await (const entry of read.watch(entriesIn(snapshot.image, pace))) {
    if (isRegularFile(entry) && !seen.has(entry.identity)) await drain(entry.read(), pace);
    if (entry.identity !== null) seen.add(entry.identity);
  }
  return read.contents === fork.contents;
}

async function drain(items: AsyncIterable<unknown>, pace: Pace): Promise<void> {
  for await (const _ of items) if (pace.isDue) await pace.pause();
}
