/** Finds the paths that root trusts, although the user of `--run-as` can replace them. */

import fs from 'node:fs';
import path from 'node:path';

import type { OwnFile } from '../../base/pure/own-file.ts';
import type { UnixAccount } from '../../process/account.ts';
import { withoutLinks } from '../../process/folders.ts';
import { isMounted } from '../../volume/mount/mounts.ts';
import type { GivenVolume } from '../../volume/mount/volume-options.ts';

/** What to do about a result of `exposedPaths`. */
export const EXPOSED_REMEDY =
  "The application could get root's rights or secrets. Use a path that only root can change";

/** In such a folder, as in /tmp, users can replace only their own files. */
const STICKY = 0o1000;

/** Returns a sentence for each such path. ACLs and supplementary groups are not considered. */
export function exposedPaths(
  account: UnixAccount | null,
  own: readonly OwnFile[],
  volumes: readonly Pick<GivenVolume, 'given' | 'path'>[],
): string[] {
  if (account === null || account.uid === 0) return [];
  const parents = new Set(
    volumes.flatMap((one) => [one.given, one.path].map((file) => path.dirname(file))),
  );
  const trusted = [
    ...own.filter(({ use }) => use !== 'from-application'),
    ...parents.values().map((parent) => ({ source: '--volume', path: parent })),
  ];
  return trusted.flatMap(({ source, path: file }) => {
    const open = stepsTo(file).find((one) => mayChange(account, one));
    if (open === undefined) return [];
    return `The user of --run-as can change ${open}, which is in the path of ${source}`;
  });
}

/** Returns the folders and links on the way to a file, and the file. It touches no volume. */
function stepsTo(file: string): string[] {
  const steps: string[] = [];
  withoutLinks(path.resolve(file), (step) => {
    if (isMounted(step) || !fs.existsSync(step)) return true;
    steps.push(step);
    return false;
  });
  return steps;
}

function mayChange(account: UnixAccount, file: string): boolean {
  const { uid, gid, mode } = fs.lstatSync(file);
  if (uid === account.uid) return true;
  if ((mode & fs.constants.S_IFMT) === fs.constants.S_IFLNK || (mode & STICKY) !== 0) return false;
  return (mode & (gid === account.gid ? fs.constants.S_IWGRP : fs.constants.S_IWOTH)) !== 0;
}
