import { accountOf } from '../../base/disk/account.ts';
import { finished } from '../../base/disk/task.ts';
import { ByteReader } from '../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { Pace } from '../../database/history/pace.ts';
import { moved } from '../../database/state/failure.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { SYNC_EVERY_BYTES } from '../../sqlite/pages/piece-writer.ts';
import { ReadAhead } from '../../sqlite/pages/read-ahead.ts';
import { readStateFile } from '../../sqlite/pages/state-increments.ts';
import { StoredPages } from '../../sqlite/pages/stored-pages.ts';
import { recordIn } from './history-nodes.ts';
import type { PastParts } from './inventory.ts';
import type { PastItem, PastLink } from './messages.ts';

/** A synced temporary file. Disposing removes it, unless it was renamed. */
export interface DownloadedFile extends Disposable {
  readonly path: string;
}

/** Copies an item from a node. One of each kind and group may exist. @throws {QuorliteError} */
export async function downloadItem(
  { node, agent, link, signal }: PastParts & { readonly link: PastLink },
  {
    from,
    group,
    item,
  }: { readonly from: NodeId; readonly group: GroupId; readonly item: PastItem },
): Promise<DownloadedFile> {
  const { disk, directory } = node.uploads;
  const path = `${directory}/upload-past-${group}-${item.kind}.tmp`;
  const remove = (): void => {
    if (!signal.aborted && disk.exists(path)) disk.remove(path);
  };
  signal.throwIfAborted();
  remove();
  const file = disk.open(path, 'create');
  const sync = (): Promise<void> =>
    new Promise((resolve, reject) => file.syncSoon((error) => (error ? reject(error) : resolve())));
  try {
    let cursor = 0;
    let size = 0;
    let syncedSize = 0;
    do {
      const reader = new ByteReader(await link.read(from, { kind: 'read', group, item, cursor }));
      cursor = reader.u53();
      const bytes = reader.raw(reader.left);
      accountOf(disk).requireRoom(directory, bytes.length, 'new');
      file.write(bytes, size);
      size += bytes.length;
      if (cursor === 0 || size - syncedSize >= SYNC_EVERY_BYTES) {
        await sync();
        syncedSize = size;
      }
      signal.throwIfAborted();
      // The group may have been erased.
      if (recordIn(agent.catalog, group) === null) throw moved();
    } while (cursor !== 0);
    return { path, [Symbol.dispose]: remove };
  } catch (error) {
    remove();
    throw error;
  } finally {
    file.close();
  }
}

/** Checks each page of a downloaded `main.db`. @throws `DamagedPage`, `QuorliteError` */
export async function verifyPages(
  { node, clock, signal }: PastParts,
  paths: { readonly db: string; readonly state: string },
): Promise<void> {
  const { disk } = node.uploads;
  const state = disk.open(paths.state, 'existing');
  const { sums } = await finished(readStateFile(state, clock)).finally(() => state.close());
  const file = disk.open(paths.db, 'existing');
  try {
    const pages = new StoredPages(new ReadAhead(file, sums), sums);
    const pace = new Pace(clock, signal);
    const bytes = new Uint8Array(PAGE_BYTES);
    for (let page = 1; page <= sums.pageCount; page++) {
      pages.read(page, bytes, 0);
      if (pace.isDue) await pace.pause();
    }
  } finally {
    file.close();
  }
}
