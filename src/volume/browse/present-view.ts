import { isDeepStrictEqual } from 'node:util';

import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { Tenure } from '../../cluster/control/tenure.ts';
import { moved } from '../../database/state/failure.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { filesIn } from '../past/metadata-files.ts';
import { redoIn, withRedo } from '../past/redo-pages.ts';
import { isWhole, metadataPagesOf, type SnapshotDatabase } from '../past/snapshot-bytes.ts';
import { checkVolume, recordsOf, whenSwitched } from '../tables/databases.ts';
import type { VolumeParts } from '../tables/group.ts';
import { findRedo, type Redo } from '../tables/redo.ts';
import { MetadataTree } from './metadata-tree.ts';
import { lacksDatabase, type SqliteState, type VolumeView } from './view.ts';

/**
 * Returns a snapshot of the metadata. Each SQLite file is read as it is when it is asked for, so
 * the application need not pause. Nothing is copied, and no history is needed.
 */
export async function presentView(parts: VolumeParts, volume: string): Promise<VolumeView> {
  const { agent, node, operations } = parts;
  await agent.catchUp(STEP_MS);
  await whenSwitched(parts, volume);
  checkVolume(agent, volume);
  const metadata = operations.get(metadataDatabaseOf(volume)).record;
  using stack = new CleanupStack();
  const pages = metadataPagesOf(stack.use(await pin(parts, metadataDatabaseOf(volume), '')));
  if (filesIn(pages, []) === null)
    throw new QuorliteError('invalid-request', 'its folder is still being moved in');
  const tree = stack.use(new MetadataTree(pages));
  const batch = redoIn(pages);
  // The snapshot may name a database that is newer than this node's catalog.
  await agent.catchUp(STEP_MS);
  const open = async (
    token: DatabaseToken,
  ): Promise<SnapshotDatabase & SqliteState & Disposable> => {
    const record = recordsOf(agent.catalog, volume).get(token);
    if (record === undefined) throw lacksDatabase();
    const name = String(record.name);
    using opening = new CleanupStack();
    const database = opening.use(await pin(parts, name, token));
    const machine = node.machines.get(record.id);
    if (machine === undefined || agent.named.get(name)?.record.id !== record.id) throw moved();
    if (!isWhole(database)) throw lacksDatabase();
    // Every commit of a volume has an idempotency key, and so leaves a reply.
    const state = { ...database, group: record.id, index: machine.replies.lastIndex };
    const redo = findRedo(batch, token, { metadata, file: record });
    const isDue = redo !== null && (await isStillStored(parts, volume, redo));
    const completed = isDue ? { ...state, ...withRedo(database, redo), index: null } : state;
    opening.move();
    return completed;
  };
  const stat = async (token: DatabaseToken): Promise<SqliteState> => {
    using database = await open(token);
    return database;
  };
  const held = stack.move();
  return { tree, open, stat, [Symbol.dispose]: () => held.dispose() };
}

/** Whether the metadata still has a row. Its file has then had no later commit. */
async function isStillStored(parts: VolumeParts, volume: string, redo: Redo): Promise<boolean> {
  using metadata = await pin(parts, metadataDatabaseOf(volume), '');
  return redoIn(metadataPagesOf(metadata)).some((row) => isDeepStrictEqual(row, redo));
}

async function pin(
  parts: VolumeParts,
  name: string,
  token: DatabaseToken,
): Promise<SnapshotDatabase & Disposable> {
  const connection = new Tenure(parts, 0).connect(name, () => {});
  const { pageCount } = await connection.begin(STEP_MS);
  return {
    token,
    pageCount,
    read: (first, count) => connection.read(first, count),
    [Symbol.dispose]: () => connection.release(),
  };
}
