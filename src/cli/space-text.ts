/** The figures of disk space in `status` and `volume status`. */

import type { CommitLimits, DiskUse } from '../base/pure/node-figures.ts';
import { bytesText } from './output.ts';

/** Says what takes the disk of a node. */
export function diskUseText(node: string, use: DiskUse): string {
  const excluded = use.excludedBytes > 0 ? ` (${bytesText(use.excludedBytes)} excluded)` : '';
  const parts = [
    `${bytesText(use.dataBytes)} of data and other files${excluded}`,
    `${bytesText(use.journalBytes)} of journal`,
    `${bytesText(use.historyBytes)} of history`,
    `${bytesText(use.freeBytes)} free (${bytesText(use.reservedBytes)} reserved)`,
  ];
  return `${node} has ${parts.join(', ')}`;
}

/** Says how large a commit can be. */
export function commitLimitsText({ addedBytes, changedBytes }: CommitLimits): string {
  const added = `${bytesText(addedBytes)} of new pages`;
  return `up to ${added}, or ${bytesText(changedBytes)} of changed ones`;
}
