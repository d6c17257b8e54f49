/** Turns `--volume` and its patterns into volumes, and refuses those that could not work. */

import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { sh } from '../../base/pure/sh.ts';
import { withoutLinks } from '../../process/folders.ts';
import { resolveTrusted } from '../../process/pinned-path.ts';
import {
  changeSettings,
  excludedBy,
  NO_VOLUME_SETTINGS,
  RUN_SETTING_ROWS,
  type GivenSettings,
  type RunSettings,
  type SettingValues,
  type VolumeSetting,
} from '../../sqlite/request/volume-settings.ts';
import { defaultVolumeName, isVolumeName, VOLUME_NAME_RULE } from '../core/volume-name.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import { type FolderPlace, prepareFolder, problemOfPlace, relativeIn } from './folder-guard.ts';

/** A volume of the command line. */
export interface GivenVolume extends MountedVolume, FolderPlace {
  /** Whether it was given with `=NAME`. */
  readonly isNamed: boolean;
}

/** The options that concern volumes. Their patterns count from the working directory. */
export interface VolumeOptions extends Pick<GivenSettings, keyof RunSettings> {
  readonly volume: readonly string[];
  /** The node's data directory. */
  readonly data: string;
  /** The files that the node itself uses, including that directory. */
  readonly own: readonly OwnFile[];
}

/** Each volume has a thread in the mount's process. */
export const TENURE_VOLUMES_MAX = 16;

/**
 * Returns the volumes, whose folders then exist and have no mount.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function prepareVolumes(options: VolumeOptions): Promise<GivenVolume[]> {
  const workingDirectory = process.cwd();
  const volumes = checkedVolumes(options);
  for (const { path: folder, given } of volumes) {
    const problem = await prepareFolder(folder, 'run');
    if (problem !== null) throw refusal(given, `it ${problem}`);
    // A dead mount has hidden the folder's owner from the first check of its links.
    resolveTrusted(given);
  }
  // This process may have started in a dead mount, which is gone now.
  process.chdir(workingDirectory);
  return volumes;
}

/**
 * Returns the volumes, without touching their folders.
 *
 * @throws {QuorliteError} `configuration`
 */
export function checkedVolumes(options: VolumeOptions): GivenVolume[] {
  const volumes = options.volume.map((text) => volumeOf(text, options));
  for (const [index, volume] of volumes.entries()) {
    if (index === TENURE_VOLUMES_MAX)
      throw refusal(
        volume.given,
        `an application has at most ${TENURE_VOLUMES_MAX}. Name a folder that contains several`,
      );
    for (const other of volumes) if (other !== volume) checkApart(volume, other);
    checkOutside(volume, options);
  }
  return volumes;
}

/** Reads `DIRECTORY[=NAME]`. @throws {QuorliteError} `configuration` */
export function parseVolumeOption(text: string): Pick<GivenVolume, 'name' | 'given' | 'isNamed'> {
  const [, folder = text, chosen] = /^(.+)=([^/]*)$/s.exec(text) ?? [];
  const given = path.resolve(folder);
  const name = chosen ?? defaultVolumeName(path.basename(given));
  if (!isVolumeName(name))
    throw refusal(given, `its name needs ${VOLUME_NAME_RULE}. Write ${sh`${folder}=NAME`}`);
  return { name, given, isNamed: chosen !== undefined };
}

function volumeOf(text: string, options: VolumeOptions): GivenVolume {
  const { name, given, isNamed } = parseVolumeOption(text);
  const place = { path: resolveTrusted(given), given };
  const settings = settingsIn(place, options);
  return {
    ...place,
    name,
    isNamed,
    ...ownFoldersOf(options.data, name),
    excluded: excludedBy(settings),
    settings,
  };
}

/** Returns where the node with the directory `data` keeps a volume's unreplicated files. */
export function ownFoldersOf(
  data: string,
  volume: string,
): Pick<MountedVolume, 'scratch' | 'local'> {
  const own = path.resolve(data, 'volumes', volume);
  return { scratch: `${own}/scratch`, local: `${own}/excluded` };
}

/** Reverses `ownFoldersOf`. */
export function dataDirectoryOf({ scratch }: Pick<MountedVolume, 'scratch'>): string {
  return path.resolve(scratch, '../../..');
}

/** Returns a pattern relative to a volume, or null if it is for other files. */
export function patternIn(volume: FolderPlace, pattern: string): string | null {
  return pattern.startsWith('**/')
    ? pattern.replace(/\/$/, '/*')
    : relativeIn(volume, path.resolve(pattern));
}

/** Returns the settings of one volume, in the form that an attached volume has. */
function settingsIn(volume: FolderPlace, options: GivenSettings): SettingValues {
  const entries = RUN_SETTING_ROWS.map((row): [string, unknown] => [
    row.name,
    valueIn(volume, row, options[row.name] ?? row.type.default),
  ]);
  return changeSettings(NO_VOLUME_SETTINGS, Object.fromEntries(entries));
}

function valueIn(volume: FolderPlace, { type, flag }: VolumeSetting, value: unknown): unknown {
  if (type.kind !== 'patterns' && type.kind !== 'mount patterns') return value;
  const given = value as readonly string[];
  const inside = given.flatMap((pattern) => patternIn(volume, pattern) ?? []);
  if (type.kind === 'mount patterns')
    return [...given.map((one) => path.resolve(one)), ...inside.map((one) => one || '**')];
  if (inside.some((pattern) => /^[*/]*$/.test(pattern)))
    throw refusal(volume.given, `--${flag} leaves nothing of it`);
  return inside;
}

function checkApart(volume: GivenVolume, other: GivenVolume): void {
  if (relativeIn(other, volume.path) !== null)
    throw refusal(volume.given, `it is part of the volume ${other.given}. Leave it out`);
  if (volume.name === other.name)
    throw refusal(
      volume.given,
      `${other.given} has the name ${other.name} too. Write DIRECTORY=NAME`,
    );
}

function checkOutside(volume: GivenVolume, { data, own }: VolumeOptions): void {
  const realData = withoutLinks(path.resolve(data), () => false) ?? path.resolve(data);
  const problem = problemOfPlace(volume, 'run', { data: realData, own });
  if (problem !== null) throw refusal(volume.given, `it ${problem}`);
  if (relativeIn(volume, process.cwd()))
    throw refusal(
      volume.given,
      'the working directory is below it. Start quorlite outside, and let the command change ' +
        'its directory',
    );
}

function refusal(folder: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use ${folder} as a volume: ${reason}`);
}
