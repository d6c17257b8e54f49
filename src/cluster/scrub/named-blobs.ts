/** Lists the blobs that this node must have. It follows `database/blobs/reach.ts`. */

import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import {
  blobsNamedBy,
  type HandoffPart,
  handoffPartsOf,
} from '../../database/blobs/handoff-blobs.ts';
import { isNamedBy } from '../../database/blobs/reach.ts';
import { blobRowsIn } from '../../database/blobs/rows.ts';
import { blobUsesIn } from '../../database/blobs/use.ts';
import { Pace } from '../../database/history/pace.ts';
import { failureOf } from '../../database/state/failure.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { DamagedPage } from '../../sqlite/pages/base-file.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { type KeptStatesReader, readEndedStates, readLivingStates } from '../history/kept-blobs.ts';
import { changing, custodyOf, type ScrubParts } from './groups.ts';
import { PageFiles } from './page-files.ts';

/** A blob, and whether a file of the present state has bytes in it. */
export interface NamedBlob extends BlobRef {
  readonly isPresent: boolean;
}

/** Returns the groups of each volume's folder, living or ended. */
export function foldersIn({ volumes, retired }: Catalog): Map<string, DatabaseRecord[]> {
  const folders = [...volumes.values(), ...retired.values()].filter(
    ({ name, settings }) => name !== null && metadataVolumeOf(settings) !== null,
  );
  return Map.groupBy(folders, ({ settings }) => String(metadataVolumeOf(settings)));
}

/** Calls `take` for each name of a blob. It wakes no database. @throws {QuorliteError} */
export async function listNamedBlobs(
  parts: ScrubParts,
  volume: string,
  take: (blob: NamedBlob) => void,
): Promise<void> {
  const { agent, node, exchange, clock, scope } = parts;
  const blobs = node.blobs.ofVolume(volume);
  const pace = new Pace(clock, scope.signal);
  for (const record of foldersIn(agent.catalog).get(volume) ?? []) {
    for (const { refs } of logOf(parts, record.id).flatMap(blobUsesIn))
      for (const ref of refs) take({ ...ref, isPresent: false });
    if (record.endedMs === null) await listHandoff(parts, record.id, take);
    await readStates(parts, record, async (pages, states) => {
      for (const row of blobRowsIn(pages)) {
        const { id, length, sum, live, died } = row;
        const isPresent = live > 0 && record.endedMs === null;
        // The blobs of the history arrive after it, and none is kept for a death without a date.
        const mayLack = exchange.isFetching(record.id) || (live === 0 && died === null);
        if (isPresent || (isNamedBy(row, states) && (!mayLack || blobs.has(row))))
          take({ id, length, sum, isPresent });
        if (pace.isDue) await pace.pause();
      }
    });
  }
}

/** A voter that lags needs each blob of a witness's handoff to reach the present state. */
async function listHandoff(
  { node, clock, scope }: ScrubParts,
  group: GroupId,
  take: (blob: NamedBlob) => void,
): Promise<void> {
  const { handoff, disk } = node.opened;
  if (handoff === undefined) return;
  const pace = new Pace(clock, scope.signal);
  const listPart = async (part: HandoffPart): Promise<void> => {
    for await (const { id, length, sum } of blobsNamedBy({ handoff, disk, clock }, part)) {
      take({ id, length, sum, isPresent: true });
      if (pace.isDue) await pace.pause();
    }
  };
  for (const part of handoffPartsOf(handoff, group)) {
    await listPart(part).catch(nullIf('moved'));
    if (pace.isDue) await pace.pause();
  }
}

function logOf({ node }: ScrubParts, group: GroupId): readonly Entry[] {
  const { groups } = node.host;
  const core = groups.replica(group)?.core;
  return (
    core?.entries(core.first - 1, core.last) ?? [...(groups.all.get(group)?.log?.entries ?? [])]
  );
}

async function readStates(
  parts: ScrubParts,
  record: DatabaseRecord,
  read: KeptStatesReader,
): Promise<void> {
  const { kind } = custodyOf(parts, record.id);
  if (kind === 'open') return readLivingStates(parts, record.id, read);
  if (kind === 'ended') {
    // The check of the pages reports that damage, which must not hide the blobs of the present.
    await readEndedStates(parts, record, read).catch(nullIf('corrupt'));
    return;
  }
  const files = new PageFiles(parts, record.id);
  const state = await files.readState();
  if (state.kind === 'unwritten') return;
  if (state.kind !== 'intact') throw changing();
  const newest = state.mark.index;
  const oldest = parts.node.history.oldest(record.id)?.index ?? newest;
  await read(files.pagesOf(state), { oldest, newest }).catch((error: unknown) => {
    throw error instanceof DamagedPage ? failureOf(error) : error;
  });
}
