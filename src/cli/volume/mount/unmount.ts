import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { isVolumeMount, volumeNameOf } from '../../../process/mount-sources.ts';
import { readMountTable } from '../../../process/mount-table.ts';
import { uncoverFolder } from '../../../volume/mount/folder-guard.ts';
import { isMounted } from '../../../volume/mount/mounts.ts';
import { NOTE } from '../../../volume/mount/note.ts';
import { resolved } from '../../../volume/mount/volume-options.ts';
import { findWriter } from '../../../volume/mount/writers.ts';
import { MountLink } from './link.ts';
import type { UnmountOptions } from './options.ts';

/** `quorlite volume unmount`. It also cleans up after a node that is down. */
export async function unmountVolume(
  { data, force, volume }: UnmountOptions & { readonly volume: string | null },
  given: string,
): Promise<number> {
  const directory = resolved(path.resolve(given));
  const refusal = (reason: string): QuorliteError =>
    new QuorliteError('configuration', `Cannot unmount ${directory}: ${reason}`);
  if (!isMounted(directory) && !fs.existsSync(`${directory}/${NOTE}`))
    throw refusal('it is not the folder of a volume');
  const mount = readMountTable('self').findLast(
    (one) => one.point === directory && isVolumeMount(one),
  );
  if (volume !== null && mount !== undefined && volumeNameOf(mount) !== volume)
    throw refusal(`it has the volume ${volumeNameOf(mount)}, not ${volume}. Check the folder`);
  const writer = force ? null : await findWriter(directory);
  if (writer !== null)
    throw refusal(
      `process ${writer.pid} has ${JSON.stringify(writer.file)} open. Stop it, or add --force`,
    );
  using node = await MountLink.open(data, { kind: 'unmount', directory });
  if (node === null) await uncoverFolder(directory);
  else if ((await node.next()).kind !== 'done') throw refusal('the node has stopped. Try again');
  console.log(`Unmounted ${directory}`);
  return 0;
}
