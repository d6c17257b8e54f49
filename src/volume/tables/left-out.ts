/**
 * Decides what may be done with a volume that is left out. Its files may be of different times, so
 * nothing may make them look like a consistent volume. `allowsUse` is the only rule.
 *
 * The files of a whole volume come from one of four places, and each asks about the very group of
 * the metadata that it reads:
 *
 * - `VolumeStore`, for all mounts and for a compaction.
 * - `VolumeSnapshots.take`, for a fork or an export of the present.
 * - `metadataFromHistory`, for a fork, an export or a restore of the past, and for an undo.
 * - `momentFromArchive`, for an export, a recovery or a cluster that is restored.
 *
 * The pin and the search of a recovery ask before they take a state as consistent.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { leftOutRemedy } from '../../cluster/catalog/left-out.ts';
import type { Catalog, DatabaseRecord, LeftOutSince } from '../../cluster/catalog/records.ts';
import type { Rebuilt } from '../../database/history/replay.ts';
import type { VolumePath } from './volume-path.ts';

/** What is about to be done with a state of a volume. */
export type VolumeUse =
  /** Programs get the present state, now or after a recovery. */
  | { readonly kind: 'mount' }
  /** A path is copied from the present state, the last one of a dropped volume, or the archive. */
  | { readonly kind: 'copy' | 'copy of dropped' | 'copy from archive'; readonly only: VolumePath }
  /** An earlier state is read. `isProven` says that nothing is known against it. */
  | { readonly kind: 'past'; readonly isProven: boolean }
  /** An undo brings back the last state, and with it the mark. */
  | { readonly kind: 'undo' };

/** Why a volume is left out. */
export const LEFT_OUT_REASON = 'a recovery has found no consistent state of it';

/** Whether a use of a group of metadata is allowed. `since` is its mark, if it has one. */
export function allowsUse(since: LeftOutSince | undefined, use: VolumeUse): boolean {
  if (since === undefined) return true;
  switch (use.kind) {
    case 'mount':
      return false;
    case 'copy':
    case 'copy of dropped':
    case 'copy from archive':
      // A part can be read, for a rescue.
      return use.only.length > 0;
    case 'past':
      return since === 'recovery' && use.isProven;
    case 'undo':
      return true;
  }
}

/** @throws {QuorliteError} the `refusalOfUse`, unless `allowsUse` holds in the catalog */
export function checkUse(
  { leftOut }: Catalog,
  { id, settings }: Pick<DatabaseRecord, 'id' | 'settings'>,
  use: VolumeUse,
): void {
  if (!allowsUse(leftOut.get(id), use)) throw refusalOfUse(String(settings.volume), use);
}

/** Returns the error for a use that is not allowed. That of an earlier state is `not-kept`. */
export function refusalOfUse(volume: string, { kind }: VolumeUse): QuorliteError {
  if (kind === 'past') {
    const text = 'the state of that time may not fit the rest of the volume, which is left out';
    return new QuorliteError('not-kept', `${text}. Give an earlier time, or read the archive`);
  }
  if (kind === 'copy from archive')
    return new QuorliteError('not-kept', `it was left out, as ${LEFT_OUT_REASON}`);
  if (kind === 'copy of dropped')
    return new QuorliteError('invalid-request', `${LEFT_OUT_REASON}. Undo the drop instead`);
  const text = `Cannot ${kind} the volume ${volume}: ${LEFT_OUT_REASON}`;
  return new QuorliteError('invalid-request', `${text}. ${leftOutRemedy(volume)}`);
}

/**
 * Whether a SQLite file's history is known to fit a state of the metadata. The node may have missed
 * changes after the state that it had at a recovery, so only the file's stored position and labels
 * count there, and not its times.
 */
export function provesFile(
  { jumps }: Pick<DatabaseRecord, 'jumps'>,
  { index, replies }: Rebuilt,
  hasPosition: boolean,
): boolean {
  const wasLast = jumps.some(([from]) => replies.lastIndex <= from && from <= index);
  return hasPosition || !wasLast;
}
