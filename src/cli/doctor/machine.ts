/** Findings on the figures of a disk or a certificate, by the rules that a running node applies. */

import { expiryProblemOf, expiryText } from '../../base/net/certificate-renewal.ts';
import {
  type DiskRoom,
  spaceProblemOf,
  spaceText,
  syncProblemOf,
  syncText,
} from '../../base/pure/disk-problems.ts';
import type { CertificateFigures } from '../../base/pure/node-figures.ts';
import { type Finding, judge } from './finding.ts';
import { found } from './listed.ts';

/** Checks that the data directory has enough free space. */
export function judgeSpace(room: DiskRoom): Finding {
  const problem = spaceProblemOf(room);
  return problem === null ? judge('space', spaceText(room)) : found(problem);
}

/** Checks the typical duration of a sync, which is null before the first. */
export function judgeSync(syncMs: number | null): Finding {
  if (syncMs === null) {
    const message = 'Disk latency is unknown: the node has not synced to disk yet';
    return judge('disk', message, [true, 'unknown', 'Check again after a write.']);
  }
  const problem = syncProblemOf(syncMs);
  return problem === null ? judge('disk', syncText(syncMs)) : found(problem);
}

/** Checks that a certificate does not end soon. */
export function judgeEnd(certificate: CertificateFigures): Finding {
  const problem = expiryProblemOf(certificate, Date.now());
  return problem === null ? judge('certificate', expiryText(certificate)) : found(problem);
}
