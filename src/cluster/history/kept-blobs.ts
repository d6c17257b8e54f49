/** The blobs that this node's history of a folder's database names. */

import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { isNamedBy, type KeptStates } from '../../database/blobs/reach.ts';
import { blobRowsIn } from '../../database/blobs/rows.ts';
import { LATEST } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { forward, presentOf } from '../../database/history/past.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { Replay } from '../../database/history/replay.ts';
import { failureOf, moved } from '../../database/state/failure.ts';
import { type BaseFile, DamagedPage } from '../../sqlite/pages/base-file.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Parts } from '../control/parts.ts';
import { makeSparsePages, whenRemoved, withSource } from './local-history.ts';

/** Gets the newest state that the node has of a group, and how far back it can go from there. */
export type KeptStatesReader = (pages: BaseFile, states: KeptStates) => Promise<void>;

/** Reads a group that is in memory, as it is at this call. @throws {QuorliteError} */
export async function readLivingStates(
  { node }: Pick<Parts, 'node'>,
  group: GroupId,
  read: KeptStatesReader,
): Promise<void> {
  const store = node.history;
  const machine = node.machines.get(group);
  const recorder = machine?.recorder ?? null;
  if (machine === undefined || recorder === null) throw moved();
  if (store.oldest(group) === null) recorder.flush();
  const source = { store, group, saved: recorder.main, end: recorder.last };
  const start = store.oldest(group) ?? presentOf(source);
  const pages = machine.pinPages();
  try {
    await read(pages, { oldest: start?.index ?? pages.version, newest: pages.version });
  } catch (error) {
    throw error instanceof DamagedPage ? failureOf(error) : error;
  } finally {
    pages.release();
  }
}

/** Reads a group that was dropped or replaced, if the node has it. @throws {QuorliteError} */
export async function readEndedStates(
  parts: Parts,
  record: DatabaseRecord,
  read: (pages: PageFile, states: KeptStates) => Promise<void>,
): Promise<void> {
  const store = parts.node.history;
  await whenRemoved(parts, record.id);
  if (store.isReplacing(record.id)) throw moved();
  if (store.standingOf(record.id) === 'none') return;
  await withSource(parts, record, async (source) => {
    const start = checkpointOf(source.saved);
    using pages = makeSparsePages(parts);
    pages.borrow(source.saved);
    pages.pageCount = start.pageCount;
    const replay = new Replay(pages, start, LATEST);
    // The node cannot rebuild the states behind a gap.
    await forward(source, replay).catch(nullIf('not-kept'));
    const oldest = Math.min(start.index, store.oldest(record.id)?.index ?? Infinity);
    await read(pages, { oldest, newest: replay.point.index });
  });
}

/**
 * Fetches the blobs that this node's history of a group names, as far as any member has them.
 *
 * @throws {QuorliteError} `unavailable` if a member that does not answer may have one; `disk-full`
 */
export async function fetchKeptBlobs(parts: Parts, record: DatabaseRecord): Promise<void> {
  const { node } = parts;
  const volume = metadataVolumeOf(record.settings);
  if (volume === null) return;
  const blobs = node.blobs.ofVolume(volume);
  using pin = blobs.pins.pin();
  let unavailable = null as QuorliteError | null;
  const onFailure = (error: unknown): void => {
    if (error instanceof QuorliteError && error.code === 'unavailable') unavailable = error;
    else if (!hasCode(error, 'not-kept')) throw error;
  };
  const fetch: KeptStatesReader = async (pages, states) => {
    const named = () => blobRowsIn(pages).filter((row) => isNamedBy(row, states));
    await pin.keepOnly(named(), new Pace(parts.clock, parts.scope.signal));
    // The node has the live blobs of a group whose log it has.
    const wanted = named().filter(({ live }) => live === 0 || record.endedMs !== null);
    await blobs.fetchAll(wanted, onFailure);
  };
  const held = node.held.get(record.id);
  if (record.endedMs !== null) await readEndedStates(parts, record, fetch);
  else if (held === undefined) throw moved();
  else await held.use(() => readLivingStates(parts, record.id, fetch));
  if (unavailable !== null) throw unavailable;
}
