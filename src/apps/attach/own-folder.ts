/** A node keeps excluded files by the name of their volume. After a drop, another can have that. */

import fs from 'node:fs';
import path from 'node:path';

import { syncDirectory } from '../../base/disk/sync-directory.ts';
import { readVolumeRow } from '../../cluster/volume/folder-schema.ts';
import type { VolumeStore } from '../../cluster/volume/store.ts';
import type { MountedVolume } from '../../volume/fuse/channel.ts';

/** Sets aside the files of another volume with the name, and brings back those of this one. */
export async function claimOwnFolder({ local }: MountedVolume, store: VolumeStore): Promise<void> {
  const row = await readVolumeRow((sql) => store.folder.select(sql));
  const id = encodeURIComponent(String(row?.id));
  const own = path.dirname(local);
  const note = path.join(own, 'id');
  const former = fs.existsSync(note) ? fs.readFileSync(note, 'utf8') : '';
  if (former === id) return;
  if (former !== '') fs.renameSync(own, `${own}@${former}`);
  if (fs.existsSync(`${own}@${id}`)) return fs.renameSync(`${own}@${id}`, own);
  fs.mkdirSync(own, { recursive: true, mode: 0o700 });
  fs.writeFileSync(note, id, { flush: true });
  syncDirectory(own);
}
