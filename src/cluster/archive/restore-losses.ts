/** Tells the operator what a restore or a recovery could not get from a damaged archive. */

import { problemsOf } from '../../base/pure/problems/list.ts';
import { notedRestoreLoss } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';

/** Where the remedies are described. */
export const DAMAGE_HELP = 'See "If objects are damaged" in: quorlite help archive.md';

/** Reports a loss. Call it before the step that makes the loss final. */
export async function reportRestoreLoss(
  { logger, table, clock }: Parts,
  loss: string,
): Promise<void> {
  const message = `The archive was damaged. ${loss}`;
  problemsOf(logger).raise({ kind: 'restore-loss', subject: loss, message });
  // The field `restoreLosses` of the archive's status reads these notes, also in release 0.7.
  await table.change(notedRestoreLoss(loss, clock.calendar()), STEP_MS);
}
