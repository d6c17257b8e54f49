/** What operators cannot do to the databases of a volume. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { isFilled } from '../../sqlite/pages/first-page.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { isMetadataDatabase } from './names.ts';
import type { Catalog, DatabaseRecord, Operation } from './records.ts';

/** With other values, the cluster would write to it, refuse its commits, or lack it on a node. */
const FIXED = [
  'protocol',
  'copies',
  'maxBytes',
  'optimizeIntervalMs',
  'vacuumIntervalMs',
  'changes',
] as const;

/** A cluster can have many retired groups, and most changes of its catalog leave them alone. */
const RETIRED_METADATA = new WeakMap<Catalog['retired'], readonly DatabaseRecord[]>();

/** Returns the volume that a database belongs to, or null. */
export function volumeOf({
  settings,
}: {
  settings: Pick<DatabaseSettings, 'volume'>;
}): string | null {
  return settings.volume?.split('/')[0] ?? null;
}

/** Returns the last group of each attached volume's metadata that was dropped, and is not back. */
export function droppedMetadataIn({ retired, volumes }: Catalog): DatabaseRecord[] {
  const metadataRecords =
    RETIRED_METADATA.get(retired) ??
    retired
      .values()
      .filter(({ settings }) => settings.attached !== undefined)
      .toArray();
  RETIRED_METADATA.set(retired, metadataRecords);
  const last = new Map(metadataRecords.map((record) => [record.lineage, record]));
  for (const { name, lineage } of volumes.values()) if (name !== null) last.delete(lineage);
  return [...last.values()];
}

/** Returns the settings with which a copy of a database stays as protected as that. */
export function protectionOf({ settings }: DatabaseRecord): Pick<DatabaseSettings, 'copyOf'> {
  const copyOf = settings.volume ?? settings.copyOf;
  return copyOf === undefined ? {} : { copyOf };
}

/** @throws {QuorliteError} `invalid-request` if `localUsers` is set, and would have no effect */
export function checkLocalUsers(name: string, { volume, localUsers }: DatabaseSettings): void {
  if (localUsers === undefined || volume?.includes('/') === false) return;
  const text = `Cannot set "localUsers" of ${name}: it is a setting of a whole volume`;
  throw new QuorliteError('invalid-request', `${text}. Set it on quorlite-volume-NAME`);
}

/** Returns the volume whose database an operation makes or changes, or null. */
export function volumeOfOperation({ volumes }: Catalog, { old, made }: Operation): string | null {
  const id = made ?? old;
  const record = id === null ? undefined : volumes.get(id);
  return record === undefined ? null : volumeOf(record);
}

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
export function keepMetadata(record: DatabaseRecord, verb: 'load' | 'restore'): void {
  const remedy =
    'It has all names and plain files. SQLite files would keep their rows, and those that ' +
    'were made or replaced since could not be opened. Take all of them back with ' +
    '"quorlite volume restore", or use the option "force"';
  if (isMetadataDatabase(record.name ?? '')) keepVolume(record, { verb, remedy });
}

/** @throws {QuorliteError} `invalid-request` if a state has only a part of a volume's file */
export function checkFilled(
  { volume }: Pick<DatabaseSettings, 'volume'>,
  pages: Pick<PageFile, 'pageCount' | 'view'>,
): void {
  if (volume?.includes('/') !== true || (pages.pageCount > 0 && isFilled(pages.view(1)))) return;
  const text = 'the database was still being filled from its file then';
  throw new QuorliteError('invalid-request', `${text}. Give a later time or log index`);
}

/** @throws {QuorliteError} `invalid-request` if a dropped database was that of a volume's file */
export function keepDropped(record: DatabaseRecord): void {
  const remedy =
    'Its file no longer uses it, and would not change. Get the file with "quorlite volume ' +
    'export --at". If it was dropped by force, use the option "force"';
  if (!isMetadataDatabase(record.name ?? '')) keepVolume(record, { verb: 'bring back', remedy });
}
