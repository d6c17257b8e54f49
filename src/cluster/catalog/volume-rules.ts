/** What operators cannot do to the databases of a volume. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { DatabaseRecord } from './records.ts';

/** With other values, the cluster would write to it, refuse its commits, or lack it on a node. */
const FIXED = [
  'protocol',
  'copies',
  'maxBytes',
  'optimizeIntervalMs',
  'vacuumIntervalMs',
  'changes',
] as const;

/** @throws {QuorliteError} `invalid-request` if the database belongs to a volume */
export function keepVolume(
  { name, settings }: DatabaseRecord,
  attempt: { readonly verb: string; readonly remedy: string },
): void {
  if (settings.volume === undefined) return;
  const [volume] = settings.volume.split('/');
  const text = `Cannot ${attempt.verb} ${name}: it belongs to the volume ${volume}`;
  throw new QuorliteError('invalid-request', `${text}. ${attempt.remedy}`);
}

/** @throws {QuorliteError} `invalid-request` if a volume's database cannot have these settings */
export function checkVolumeSettings(record: DatabaseRecord, after: DatabaseSettings): void {
  const changed = FIXED.find((key) => after[key] !== record.settings[key]);
  if (changed !== undefined)
    keepVolume(record, {
      verb: `change "${changed}" of`,
      remedy: 'A fork of it can have any settings',
    });
}
