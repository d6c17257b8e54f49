/** The names of volumes, and the form in which the catalog stores their settings. */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { patchBetween } from '../../../base/pure/merge-patch.ts';
import type {
  AttachedSettings,
  DatabaseSettings,
  StoredClaim,
} from '../../../sqlite/request/database-settings.ts';
import {
  changeSettings,
  completeSettings,
  excludedBy,
  rowsSetIn,
  SETTING_ROWS,
  type SettingValues,
} from '../../../sqlite/request/volume-settings.ts';
import { isVolumeName, VOLUME_NAME_RULE } from '../../core/volume-name.ts';

/** What a volume stores. */
export interface VolumeSettings extends SettingValues {
  /** Only the driver for Kubernetes gives a volume one. Null removes it. */
  readonly claim?: StoredClaim | null;
}

/** Why a volume of `quorlite run` refuses a setting. */
export const DECIDED_BY_RUN =
  'the options of "quorlite run" decide all settings except the size limit and the durability';

/** The databases of an attached volume begin with its name, and the cluster's own with this. */
export const RESERVED_PREFIX = 'quorlite-';

/** @throws {QuorliteError} `invalid-request` unless a new volume can have the name */
export function checkVolumeName(name: string): void {
  if (isVolumeName(name) && !name.startsWith(RESERVED_PREFIX)) return;
  throw new QuorliteError(
    'invalid-request',
    `Cannot name a volume ${JSON.stringify(name.slice(0, 128))}: a name has ` +
      `${VOLUME_NAME_RULE}. Names of only dots, or with the prefix ` +
      `"${RESERVED_PREFIX}", are reserved`,
  );
}

/** Interprets the settings of a metadata database. */
export function volumeSettingsOf({
  attached,
  volumeMaxBytes,
  volumeDurability,
}: Partial<DatabaseSettings>): VolumeSettings {
  const ofMode = attached ?? { durability: volumeDurability ?? null };
  const stored = completeSettings({ ...ofMode, maxBytes: volumeMaxBytes ?? null });
  return {
    ...stored,
    exclude: stored.exclude.filter((pattern) => !stored.cache.includes(pattern)),
    ...(attached?.claim !== undefined && { claim: attached.claim }),
  };
}

/**
 * The reverse of `volumeSettingsOf`. A default is left out, so a new setting changes nothing in the
 * catalog until it is used. Only lists are stored even if they are empty.
 */
export function storedFormOf(
  settings: VolumeSettings,
): Pick<DatabaseSettings, 'volumeMaxBytes'> & { readonly attached: AttachedSettings } {
  const { maxBytes, claim } = settings;
  const set = rowsSetIn(settings).filter(({ name }) => name !== 'maxBytes');
  const rows = SETTING_ROWS.filter((row) => set.includes(row) || Array.isArray(row.type.default));
  return {
    attached: {
      ...Object.fromEntries(rows.map(({ name }) => [name, settings[name]])),
      exclude: excludedBy(settings),
      ...(claim && { claim }),
    },
    ...(maxBytes !== null && { volumeMaxBytes: maxBytes }),
  };
}

/** Returns the merge patch for a change. It leaves alone what this release does not know. */
export function storedPatchOf(former: VolumeSettings, change: Partial<VolumeSettings>): object {
  return patchBetween(storedFormOf(former), storedFormOf(changeSettings(former, change)));
}

/** Whether a volume of `quorlite run` can store all of a change. */
export function isStoredUnderRun(change: Partial<VolumeSettings>): boolean {
  return Object.keys(change).every((name) => name === 'maxBytes' || name === 'durability');
}

/** Like `storedPatchOf`, for a volume of `quorlite run`, which must not get `attached`. */
export function runPatchOf({ maxBytes, durability }: Partial<VolumeSettings>): object {
  return {
    ...(maxBytes !== undefined && { volumeMaxBytes: maxBytes }),
    ...(durability !== undefined && { volumeDurability: durability === 'fsync' ? 'fsync' : null }),
  };
}

/** Whether a volume may have a user's writes. The drop of any other volume has no undo. */
export function mayHaveData(attached: AttachedSettings | undefined): boolean {
  return attached?.unfinished !== true && attached?.claim?.state !== 'unused';
}
