/** The annotations by which a claim gives settings to its volume. */

import { isDeepStrictEqual } from 'node:util';

import { QuorliteError } from '../../../base/pure/errors.ts';
import {
  NO_VOLUME_SETTINGS,
  parseVolumeSettings,
  type VolumeSettings,
} from '../../service/manage/settings.ts';
import type { PersistentVolumeClaim } from '../api/objects.ts';
import { DRIVER } from '../names.ts';

/** The moment of its source that a clone gets. */
export const CLONE_AT: string = `${DRIVER}/clone-at`;

const SETTING_OF = new Map<string, keyof VolumeSettings>([
  [`${DRIVER}/exclude`, 'exclude'],
  [`${DRIVER}/cache`, 'cache'],
  [`${DRIVER}/accept-local`, 'acceptLocal'],
  [`${DRIVER}/owner`, 'owner'],
]);

/** What the annotations of a claim say. */
export type AnnotatedSettings =
  | { readonly kind: 'valid'; readonly settings: Partial<VolumeSettings> }
  | { readonly kind: 'invalid'; readonly problem: string };

/** Returns the settings that a claim names. One bad annotation makes all invalid. */
export function annotatedSettingsOf({ metadata }: PersistentVolumeClaim): AnnotatedSettings {
  const settings: Partial<VolumeSettings> = {};
  for (const [name, text] of Object.entries(metadata.annotations ?? {})) {
    if (!name.startsWith(`${DRIVER}/`) || name === CLONE_AT) continue;
    try {
      Object.assign(settings, parseAnnotation(name, text));
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      return { kind: 'invalid', problem: `Correct the annotation ${name}. ${error.message}` };
    }
  }
  // A volume lists a pattern that is in both lists only as a cache.
  const exclude = settings.exclude?.filter((pattern) => !settings.cache?.includes(pattern));
  return {
    kind: 'valid',
    settings: { ...settings, ...(exclude && { exclude: [...new Set(exclude)] }) },
  };
}

/** Returns what must change on a volume. Settings that never had an annotation stay. */
export function changedSettings(
  volume: VolumeSettings,
  annotated: Partial<VolumeSettings>,
): Partial<VolumeSettings> {
  const changes = [...SETTING_OF.values()].flatMap((setting) => {
    if (!(setting in annotated) && !volume.claim?.annotated.includes(setting)) return [];
    const wanted = annotated[setting] ?? NO_VOLUME_SETTINGS[setting];
    return isDeepStrictEqual(volume[setting], wanted) ? [] : [[setting, wanted] as const];
  });
  return Object.fromEntries(changes);
}

function parseAnnotation(name: string, text: string): Partial<VolumeSettings> {
  const setting = SETTING_OF.get(name);
  if (setting === undefined) {
    const known = [...SETTING_OF.keys(), CLONE_AT].join(', ');
    throw new QuorliteError('invalid-request', `A claim can have only these: ${known}`);
  }
  if (setting === 'owner') return parseVolumeSettings({ owner: parseOwner(text) });
  const patterns = text.split(/[,\n]/).map((pattern) => pattern.trim());
  return parseVolumeSettings({ [setting]: patterns.filter((pattern) => pattern !== '') });
}

function parseOwner(text: string): VolumeSettings['owner'] {
  const match = /^(\d{1,10}):(\d{1,10})$/.exec(text);
  if (match !== null) return { uid: Number(match[1]), gid: Number(match[2]) };
  throw new QuorliteError('invalid-request', 'Give a user and a group as numbers: "1000:1000"');
}
