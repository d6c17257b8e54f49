/** Turns `--volume` and its patterns into volumes, and refuses those that could not work. */

import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { withoutLinks } from '../../process/folders.ts';
import { resolveTrusted } from '../../process/pinned-path.ts';
import { defaultVolumeName, isVolumeName, VOLUME_NAME_RULE } from '../core/volume-name.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import { type FolderPlace, prepareFolder, problemOfPlace, relativeIn } from './folder-guard.ts';
import type { LocalRules } from './local/patterns.ts';

/** A volume of the command line. */
export interface GivenVolume extends MountedVolume, FolderPlace {
  /** Whether it was given with `=NAME`. */
  readonly isNamed: boolean;
}

/** The options that concern volumes. */
export interface VolumeOptions {
  readonly volume: readonly string[];
  readonly exclude: readonly string[];
  readonly cache: readonly string[];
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
    throw refusal(given, `its name needs ${VOLUME_NAME_RULE}. Write ${folder}=NAME`);
  return { name, given, isNamed: chosen !== undefined };
}

function volumeOf(text: string, { exclude, cache, data }: VolumeOptions): GivenVolume {
  const { name, given, isNamed } = parseVolumeOption(text);
  const place = { path: resolveTrusted(given), given };
  for (const [flag, patterns] of Object.entries({ exclude, cache }))
    if (patternsIn(place, patterns).some((pattern) => /^[*/]*$/.test(pattern)))
      throw refusal(given, `--${flag} leaves nothing of it`);
  const excluded = patternsIn(place, [...exclude, ...cache]);
  return {
    ...place,
    name,
    isNamed,
    ...ownFoldersOf(data, name),
    excluded,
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

/** Returns a pattern relative to a volume, or null if it is for other files. */
export function patternIn(volume: FolderPlace, pattern: string): string | null {
  return pattern.startsWith('**/')
    ? pattern.replace(/\/$/, '/*')
    : relativeIn(volume, path.resolve(pattern));
}

/** Returns what the options of `run` say about the local files of each volume, by its name. */
export function localRulesOf(
  volumes: readonly GivenVolume[],
  { cache, acceptLocal }: LocalRules,
): Map<string, LocalRules> {
  const points = acceptLocal.map((pattern) => path.resolve(pattern));
  const rulesOf = (volume: GivenVolume): LocalRules => ({
    cache: patternsIn(volume, cache),
    acceptLocal: [...points, ...patternsIn(volume, acceptLocal).map((one) => one || '**')],
  });
  return new Map(volumes.map((volume) => [volume.name, rulesOf(volume)]));
}

function patternsIn(volume: FolderPlace, patterns: readonly string[]): string[] {
  return patterns.flatMap((pattern) => patternIn(volume, pattern) ?? []);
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
