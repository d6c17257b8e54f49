/**
 * The files of a volume that a recovery has left out may be of different times. No command may
 * make them look like a consistent volume.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import {
  ALL_LEFT_OUT,
  LEFT_OUT_REASON,
  LEFT_OUT_REMEDY,
  leftOutIn,
  type LeftOutSince,
} from '../../cluster/catalog/left-out.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import type { Rebuilt } from '../../database/history/replay.ts';

/** Whether a recovery has found no consistent state of a volume. */
export async function isLeftOut({ agent, table }: Parts, volume: string): Promise<boolean> {
  const groups = leftOutIn(await table.select(ALL_LEFT_OUT));
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  return metadata !== undefined && groups.has(metadata.id);
}

/** The same for the metadata's group, which a drop or a restore may have ended. */
export async function wasLeftOut(parts: Parts, metadata: GroupId): Promise<boolean> {
  return (await leftOutSince(parts, metadata)) !== null;
}

/** Like `wasLeftOut`. Returns null for a group that was never left out. */
export async function leftOutSince(
  { table }: Parts,
  metadata: GroupId,
): Promise<LeftOutSince | null> {
  return leftOutIn(await table.select(ALL_LEFT_OUT)).get(metadata) ?? null;
}

/** Call it before a mount or a copy. @throws {QuorliteError} `invalid-request` if it is left out */
export async function checkNotLeftOut(
  parts: Parts,
  volume: string,
  verb: 'mount' | 'copy' = 'mount',
): Promise<void> {
  if (!(await isLeftOut(parts, volume))) return;
  const text = `Cannot ${verb} the volume ${volume}: ${LEFT_OUT_REASON}`;
  throw new QuorliteError('invalid-request', `${text}. ${LEFT_OUT_REMEDY}`);
}

/** Call it before a copy of a dropped volume. @throws {QuorliteError} `invalid-request` */
export async function checkEndNotLeftOut(parts: Parts, metadata: GroupId): Promise<void> {
  if (await wasLeftOut(parts, metadata))
    throw new QuorliteError('invalid-request', `${LEFT_OUT_REASON}. Undo the drop instead`);
}

/**
 * Whether a SQLite file's history is known to fit a state of a left-out volume's metadata. The
 * node may have missed changes after the state that it had at a recovery, so only the file's stored
 * position and labels count there, and not its times.
 */
export function fitsLeftOut(
  { jumps, since }: Pick<DatabaseRecord, 'jumps'> & { readonly since: LeftOutSince },
  { index, replies }: Rebuilt,
  hasPosition: boolean,
): boolean {
  const wasLast = jumps.some(([from]) => replies.lastIndex <= from && from <= index);
  return since === 'recovery' && (hasPosition || !wasLast);
}

/** Returns the error for a time at which `fitsLeftOut` does not hold. */
export function unfitState(): QuorliteError {
  const text = 'the state of that time may not fit the rest of the volume, which is left out';
  return new QuorliteError('not-kept', `${text}. Give an earlier time, or read the archive`);
}
