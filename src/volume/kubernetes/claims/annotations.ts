/** A claim's annotations give settings to its volume, and its class's parameters the defaults. */

import { isDeepStrictEqual } from 'node:util';

import { QuorliteError } from '../../../base/pure/errors.ts';
import {
  changeSettings,
  completeSettings,
  parseSettingText,
  SETTING_ROWS,
} from '../../../sqlite/request/volume-settings.ts';
import type { VolumeSettings } from '../../service/manage/settings.ts';
import type { PersistentVolumeClaim, StorageClass } from '../api/objects.ts';
import { DRIVER } from '../names.ts';

/** The moment of its source that a clone gets. */
export const CLONE_AT: string = `${DRIVER}/clone-at`;

const ROWS = SETTING_ROWS.filter(({ inKubernetes }) => inKubernetes);

/** What the annotations of a claim, or the parameters of a class, say. */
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
  return { kind: 'valid', settings: changeSettings<typeof settings>({}, settings) };
}

/** Returns the settings that a class names. One bad parameter makes all invalid. */
export function parameterSettingsOf(
  parameters: StorageClass['parameters'] = {},
): AnnotatedSettings {
  const settings: Partial<VolumeSettings> = {};
  for (const [name, text] of Object.entries(parameters)) {
    const subject = `The parameter ${JSON.stringify(name.slice(0, 64))}`;
    const row = ROWS.find(({ flag }) => flag === name);
    if (row === undefined) {
      const known = ROWS.map(({ flag }) => flag).join(', ');
      return { kind: 'invalid', problem: `${subject} is unknown. Use only these: ${known}` };
    }
    try {
      Object.assign(settings, parseSettingText(row, text));
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      return { kind: 'invalid', problem: `${subject} is wrong. ${error.message}` };
    }
  }
  return { kind: 'valid', settings };
}

/** Adds the defaults of a class. One that is gone, invalid or another driver's has none. */
export function withClassDefaults(
  annotated: Partial<VolumeSettings>,
  storageClass: StorageClass | null,
): Partial<VolumeSettings> {
  if (storageClass?.provisioner !== DRIVER) return annotated;
  const defaults = parameterSettingsOf(storageClass.parameters);
  return defaults.kind === 'valid' ? changeSettings(defaults.settings, annotated) : annotated;
}

/** Returns what must change on a volume. Settings that never had an annotation stay. */
export function changedSettings(
  volume: VolumeSettings,
  annotated: Partial<VolumeSettings>,
  storageClass: StorageClass | null,
): Partial<VolumeSettings> {
  const wanted = completeSettings(withClassDefaults(annotated, storageClass));
  const changes = ROWS.flatMap(({ name }) => {
    if (!(name in annotated) && !volume.claim?.annotated.includes(name)) return [];
    return isDeepStrictEqual(volume[name], wanted[name]) ? [] : [[name, wanted[name]] as const];
  });
  return Object.fromEntries(changes);
}

function parseAnnotation(name: string, text: string): Partial<VolumeSettings> {
  const row = ROWS.find(({ flag }) => name === `${DRIVER}/${flag}`);
  if (row !== undefined) return parseSettingText(row, text);
  const known = [...ROWS.map(({ flag }) => `${DRIVER}/${flag}`), CLONE_AT].join(', ');
  throw new QuorliteError('invalid-request', `A claim can have only these: ${known}`);
}
