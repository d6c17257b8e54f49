/** Why a node refuses a request for mounts, whoever holds the volumes. */

import fs from 'node:fs';

import { type MountEntry, readMountTable } from '../../process/mount-table.ts';
import type { MountSetup } from '../mount/mount-setup.ts';
import { TENURE_VOLUMES_MAX } from '../mount/volume-options.ts';
import type { AttachedVolume } from '../service/tenures/attachments.ts';
import { mountRefusal } from './protocol.ts';
import type { MountUser, UsedFolder } from './shared-mount.ts';

/** Checks that one mount process can serve these volumes at these folders. */
export function checkDistinct(places: readonly Omit<UsedFolder, 'onClosed'>[]): void {
  if (places.length === 0 || places.length > TENURE_VOLUMES_MAX)
    throw mountRefusal(`a command takes 1 to ${TENURE_VOLUMES_MAX} volumes, not ${places.length}`);
  for (const [index, { volume, path }] of places.entries())
    for (const other of places.toSpliced(index, 1)) {
      if (other.volume === volume)
        throw mountRefusal(`${volume} is named twice. Give it one folder`);
      if (`${other.path}/`.startsWith(`${path}/`))
        throw mountRefusal(`${path} and ${other.path} overlap. Give each volume its own folder`);
    }
}

/** Only a command of the node's own user can enter the namespace of a private mount. */
export function checkUser(
  { isPrivate }: MountSetup,
  { user, caller }: { readonly user: MountUser; readonly caller: number },
): void {
  if (
    !isPrivate ||
    (user === 'command' && fs.statSync(`/proc/${caller}`).uid === process.getuid?.())
  )
    return;
  throw mountRefusal(
    'this node mounts only for a command that its own user gives after --. Start the node as root',
  );
}

/** Checks that the caller sees those of the node's mounts at `folder` that are `wanted`. */
export function checkVisible(
  folder: string,
  caller: number,
  wanted: (mount: MountEntry) => boolean,
): void {
  const devicesOf = (pid: number | 'self'): Set<string> => {
    const mounts = readMountTable(pid).filter((mount) => mount.point === folder && wanted(mount));
    return new Set(mounts.map(({ device }) => device));
  };
  if (devicesOf('self').isSubsetOf(devicesOf(caller))) return;
  throw mountRefusal(
    `the node's mounts at ${folder} do not reach the caller, which has another mount namespace. ` +
      "Remove PrivateTmp, ProtectSystem and the like from the node's unit",
  );
}

/** An engine states no version, so it may only share the mount of a volume that requires one. */
export function checkUnversioned(volumes: readonly AttachedVolume[]): void {
  for (const { store, appVersion } of volumes)
    if (appVersion !== null)
      throw mountRefusal(
        `${store.name} needs version ${appVersion} of its application. Start the container under ` +
          'quorlite volume mount, with --app-version-file or --app-version',
      );
}
