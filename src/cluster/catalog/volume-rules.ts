/** What operators cannot do to the databases of a volume. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { isFolderDatabase } from './names.ts';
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

/** @throws {QuorliteError} `invalid-request` if the database has the names and bytes of a volume */
export function keepFolder(record: DatabaseRecord, verb: 'load' | 'restore'): void {
  const remedy =
    'It has all names and plain files. SQLite files would keep their rows, and those that ' +
    'were made or replaced since could not be opened. Export the volume first, and then ' +
    'use the option "force"';
  if (isFolderDatabase(record.name ?? '')) keepVolume(record, { verb, remedy });
}

/** @throws {QuorliteError} `invalid-request` if a dropped database was that of a volume's file */
export function keepDropped(record: DatabaseRecord): void {
  const remedy =
    'Its file no longer uses it, and would not change. Fork it with "at", and write a backup ' +
    'of the fork to that file. If it was dropped by force, use the option "force"';
  if (!isFolderDatabase(record.name ?? '')) keepVolume(record, { verb: 'bring back', remedy });
}
