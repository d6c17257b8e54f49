/** Upgrades a data directory of release 0.1. Only this file is loaded for any other directory. */

import { existsSync, readFileSync } from 'node:fs';

import type { NodeOptions } from '../../cluster/local/node-options.ts';
import { WORK } from './paths.ts';
import type { Upgrade } from './upgrade.ts';

/**
 * Converts the data directory if release 0.1 wrote it. Returns the part of the upgrade that needs
 * the running node, or null if there is none.
 *
 * @throws {QuorliteError} `locked`, `wrong-version`, `corrupt`, `disk`, `disk-full`
 */
export async function beginUpgrade(
  options: Pick<NodeOptions, 'directory' | 'logger'>,
): Promise<Upgrade | null> {
  const { directory } = options;
  const isOld = identificationIn(directory).formatVersion === 1;
  if (!isOld && !existsSync(`${directory}/${WORK}`)) return null;
  return (await import('./upgrade.ts')).begin(options);
}

/** Whether release 0.1 created the data directory, which may since have been upgraded. */
export function isFromFirstRelease(directory: string): boolean {
  return String(identificationIn(directory).createdBy).startsWith('0.1.');
}

function identificationIn(directory: string): { formatVersion?: unknown; createdBy?: unknown } {
  try {
    return { ...(JSON.parse(readFileSync(`${directory}/quorlite.json`, 'utf8')) as object) };
  } catch {
    // The directory is new, or opening it will report the problem.
    return {};
  }
}
