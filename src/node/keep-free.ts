/** Chooses the free disk space below which a node deletes history and undos. */

import { existsSync, statfsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

import {
  DISK_AMOUNT_RULE,
  type DiskAmount,
  NO_DISK_AMOUNT,
  parseDiskAmount,
} from '../base/pure/disk-amount.ts';
import { QuorliteError } from '../base/pure/errors.ts';

/** By default, kubelet evicts pods below 15 %. The rest is for writes during a deletion. */
const ABOVE_KUBELET: DiskAmount = { kind: 'percent', percent: 17 };

/** The type of that file system in statfs(2). */
const BTRFS = 0x9123683e;

/** Reads the library's option. @throws {QuorliteError} `configuration` */
export function keepFreeOf(given: number | string): DiskAmount {
  const amount = parseDiskAmount(String(typeof given === 'number' ? Math.ceil(given) : given));
  if (amount !== null) return amount;
  throw new QuorliteError('configuration', `Cannot use the option keepFree: ${DISK_AMOUNT_RULE}`);
}

/** Returns the line of a node without `--keep-free`. */
export function defaultKeepFree(options: {
  readonly data: string;
  readonly csi: boolean;
  readonly kubeletDir: string;
}): DiskAmount {
  const { data, csi, kubeletDir } = options;
  return csi && shareSpace(data, kubeletDir) ? ABOVE_KUBELET : NO_DISK_AMOUNT;
}

/** Returns a path if it exists, or else the nearest folder above it that does. */
export function nearestExisting(path: string): string {
  return existsSync(path) || path === dirname(path) ? path : nearestExisting(dirname(path));
}

function shareSpace(first: string, second: string): boolean {
  const one = nearestExisting(first);
  const other = nearestExisting(second);
  if (statSync(one).dev === statSync(other).dev) return true;
  // Each subvolume of btrfs has a device number of its own.
  const own = statfsSync(one);
  const { type, blocks } = statfsSync(other);
  return own.type === BTRFS && type === BTRFS && own.blocks === blocks;
}
