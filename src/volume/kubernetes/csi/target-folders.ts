/** The work on the folders of pods. Whatever calls into a volume runs in another process. */

import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { messageOf } from '../../../base/pure/errors.ts';
import { programFile } from '../../../base/system/package-files.ts';
import { isSubPathBind } from '../../../process/kubelet-paths.ts';
import { COVER_SOURCE, isVolumeMount, volumeNameOf } from '../../../process/mount-sources.ts';
import { readMountTable } from '../../../process/mount-table.ts';
import { pinPath } from '../../../process/pinned-path.ts';
import type { EngineMountUse } from '../../attach/engine-folders.ts';
import { bind, isMounted, removeCover, runSystemProgram, unmount } from '../../mount/mounts.ts';
import type { TargetAccess } from './requests.ts';

/** The calls that need the right to mount. Unit tests replace them. */
export interface TargetFolders {
  /** Returns the volume at each target that has a mount, dead or alive. */
  readonly mounted: () => ReadonlyMap<string, string>;
  /** Makes the folder, and shows the volume there. After a failure, call `remove`. */
  readonly bind: (use: EngineMountUse, target: string, access: TargetAccess) => Promise<void>;
  /** Unmounts and deletes the folder, if it exists. Rejects if the bare folder has files. */
  readonly remove: (target: string) => Promise<void>;
  /** Applies `fsGroup`, unless the volume has it already. */
  readonly giveToGroup: (use: EngineMountUse, group: number, signal: AbortSignal) => Promise<void>;
}

const FS_GROUP_RUNTIME = {
  NODE_OPTIONS: '--disable-warning=ExperimentalWarning',
  NODE_EXTRA_CA_CERTS: undefined,
  UV_THREADPOOL_SIZE: '64',
};

/** Returns the real calls, for the targets under the folder `pods`. */
export function targetFoldersIn(pods: string): TargetFolders {
  return { mounted: () => mountedIn(pods), bind: bindTarget, remove, giveToGroup };
}

function mountedIn(pods: string): Map<string, string> {
  const targets = readMountTable('self')
    .filter(isVolumeMount)
    .filter(({ point }) => point.startsWith(`${pods}/`) && !isSubPathBind(point));
  return new Map(targets.map((mount) => [mount.point, volumeNameOf(mount)]));
}

async function bindTarget(
  use: EngineMountUse,
  target: string,
  access: TargetAccess,
): Promise<void> {
  // A reboot leaves the bare folder.
  await remove(target);
  if (!access.isReadOnly && access.mayExecute) return await bindNewFolder(use, target);
  // A change of flags does not reach kubelet's mount namespace, but a new bind takes them along.
  const flagged = `${use.path}.flagged`;
  const flags = [access.isReadOnly ? 'ro' : 'rw', access.mayExecute ? 'exec' : 'noexec'];
  const options = ['remount', 'bind', 'nosuid', 'nodev', 'noatime', ...flags];
  try {
    await bindNewFolder(use, flagged);
    await runSystemProgram(['mount', '-n', '-o', options.join(), flagged]);
    await bindNewFolder({ ...use, path: flagged }, target);
  } finally {
    await remove(flagged);
  }
}

async function bindNewFolder({ path, ended }: EngineMountUse, folder: string): Promise<void> {
  fs.mkdirSync(folder, { mode: 0 });
  // If an operator unmounts the volume, the cover keeps a restarted container off the local disk.
  await runSystemProgram(['mount', '-n', '-t', 'tmpfs', '-o', 'ro,mode=0', COVER_SOURCE, folder]);
  // `bind` opens its source in this same turn, so it cannot get the folder beneath an ended mount.
  ended.throwIfAborted();
  // An interrupted bind could still appear after its caller has cleaned up.
  const failure = await bind(path, folder);
  if (failure !== null) throw new Error(failure);
  if (!isMounted(folder)) throw new Error(`${path} was unmounted`);
}

async function remove(target: string): Promise<void> {
  while (isMounted(target)) await unmount(target);
  await removeCover(target);
  try {
    await fs.promises.rmdir(target);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT') return;
    if (code !== 'ENOTEMPTY') throw cause;
    throw new Error(`${target} has files that are not in the volume. Move them away`, { cause });
  }
}

async function giveToGroup(use: EngineMountUse, group: number, given: AbortSignal): Promise<void> {
  const signal = AbortSignal.any([given, use.ended]);
  signal.throwIfAborted();
  using folder = pinPath(use.path);
  const words = [fileURLToPath(programFile('run/fs-group')), folder.path, String(group)];
  const env = { ...process.env, ...FS_GROUP_RUNTIME };
  try {
    await promisify(execFile)(process.execPath, words, { env, signal, killSignal: 'SIGKILL' });
  } catch (cause) {
    signal.throwIfAborted();
    const reason = (cause as { stderr?: string }).stderr?.trim() || messageOf(cause);
    throw new Error(`Cannot give the volume's files to fsGroup ${group}: ${reason}`, { cause });
  }
}
