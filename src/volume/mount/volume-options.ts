/** Turns `--volume` and `--exclude` into volumes, and refuses those that could not work. */

import fs from 'node:fs';
import path from 'node:path';

import { makeDurableDirectory } from '../../base/disk/durable.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { withoutLinks } from '../../process/folders.ts';
import { defaultVolumeName, isVolumeName, VOLUME_NAME_RULE } from '../core/volume-name.ts';
import type { MountedVolume } from '../fuse/channel.ts';
import { isMounted, removeDeadMounts } from './mounts.ts';
import { readNote } from './note.ts';

/** A volume of the command line. */
export interface GivenVolume extends MountedVolume {
  /** Its absolute path as it was given, which may lead through symbolic links. */
  readonly given: string;
  /** Whether it was given with `=NAME`. */
  readonly isNamed: boolean;
}

/** The options that concern volumes. */
export interface VolumeOptions {
  readonly volume: readonly string[];
  readonly exclude: readonly string[];
  /** The node's data directory. */
  readonly data: string;
  /** The files that the node itself uses, including that directory. */
  readonly own: readonly OwnFile[];
}

/** Each volume has a thread in the mount's process. */
const VOLUMES_MAX = 16;

/** As in the kernel. */
const LINKS_MAX = 40;

/**
 * Returns the volumes, whose folders then exist and have no mount.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function prepareVolumes(options: VolumeOptions): Promise<GivenVolume[]> {
  const workingDirectory = process.cwd();
  const volumes = checkedVolumes(options);
  for (const volume of volumes) await removeDeadMounts(volume.path);
  for (const { path: folder, given } of volumes) {
    try {
      makeDurableDirectory(folder);
      // A folder whose files have moved in is covered.
      if (readNote(folder) === null) fs.accessSync(folder, fs.constants.R_OK | fs.constants.W_OK);
    } catch (error) {
      throw refusal(given, `it must be a folder that this user can write (${messageOf(error)})`);
    }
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
    if (index === VOLUMES_MAX)
      throw refusal(
        volume.given,
        `an application has at most ${VOLUMES_MAX}. Name a folder that contains several`,
      );
    for (const other of volumes) if (other !== volume) checkApart(volume, other);
    checkOutside(volume, options);
  }
  return volumes;
}

/** Returns the path of an absolute `file` in a volume, or null if it is outside. */
export function relativeIn(
  { path: real, given }: Pick<GivenVolume, 'path' | 'given'>,
  file: string,
): string | null {
  const root = [real, given].find((one) => `${file}/`.startsWith(path.join(one, '/')));
  return root === undefined ? null : path.relative(root, file);
}

/** Whether `file`, or a symbolic link on the way to it, is in a volume. It does not touch that. */
function leadsThrough(volumes: readonly GivenVolume[], file: string): boolean {
  const isInside = (step: string): boolean => volumes.some((one) => relativeIn(one, step) !== null);
  return withoutLinks(path.resolve(file), isInside) === null;
}

function volumeOf(text: string, { exclude, data }: VolumeOptions): GivenVolume {
  const [, folder = text, chosen] = /^(.+)=([^/]*)$/s.exec(text) ?? [];
  const given = path.resolve(folder);
  const name = chosen ?? defaultVolumeName(path.basename(given));
  if (!isVolumeName(name))
    throw refusal(given, `its name needs ${VOLUME_NAME_RULE}. Write ${folder}=NAME`);
  const place = { path: resolved(given), given };
  const excluded = exclude.flatMap((pattern) => patternIn(place, pattern) ?? []);
  if (excluded.some((pattern) => /^[*/]*$/.test(pattern)))
    throw refusal(given, '--exclude leaves nothing of it');
  return {
    ...place,
    name,
    isNamed: chosen !== undefined,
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
export function patternIn(
  volume: Pick<GivenVolume, 'path' | 'given'>,
  pattern: string,
): string | null {
  return pattern.startsWith('**/')
    ? pattern.replace(/\/$/, '/*')
    : relativeIn(volume, path.resolve(pattern));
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

/** The node serves the volume, so it would wait for itself if it used a file in it. */
function checkOutside(volume: GivenVolume, { data, own }: VolumeOptions): void {
  for (const { what, path: file, use } of own)
    if (use !== 'before-mounts' && leadsThrough([volume], file))
      throw refusal(
        volume.given,
        `it contains ${what}. Move that elsewhere, or name a smaller folder`,
      );
  if (`${volume.path}/`.startsWith(path.join(resolved(path.resolve(data)), '/')))
    throw refusal(volume.given, 'it is in the data directory. Give another --data');
  if (relativeIn(volume, process.cwd()))
    throw refusal(
      volume.given,
      'the working directory is below it. Start quorlite outside, and let the command change ' +
        'its directory',
    );
}

/** Resolves the symbolic links of a path that need not exist, and may end at a dead mount. */
export function resolved(file: string, links = 0): string {
  if (file === path.dirname(file)) return file;
  const direct = path.join(resolved(path.dirname(file), links), path.basename(file));
  if (isMounted(direct) || links === LINKS_MAX) return direct;
  if (fs.lstatSync(direct, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return direct;
  return resolved(path.resolve(path.dirname(direct), fs.readlinkSync(direct)), links + 1);
}

function refusal(folder: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use ${folder} as a volume: ${reason}`);
}
