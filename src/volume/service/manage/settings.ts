/** Checks the names and settings that clients give to volumes. */

import { isVersion, VERSION_FORM } from '../../../base/pure/app-versions.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { AttachedSettings, StoredClaim } from '../../../sqlite/request/database-settings.ts';
import { isVolumeName, VOLUME_NAME_RULE } from '../../core/volume-name.ts';

/** What a volume stores. */
export interface VolumeSettings {
  readonly owner: NonNullable<AttachedSettings['owner']> | null;
  readonly exclude: readonly string[];
  readonly cache: readonly string[];
  readonly acceptLocal: readonly string[];
  readonly maxBytes: number | null;
  /** See `AttachedSettings`. A volume without one lacks the field, and null removes it. */
  readonly appVersion?: string | null;
  /** Absent and removed in the same way. Only the driver for Kubernetes gives a volume one. */
  readonly claim?: StoredClaim | null;
}

/** The settings of a volume that was given none. */
export const NO_VOLUME_SETTINGS: VolumeSettings = {
  owner: null,
  exclude: [],
  cache: [],
  acceptLocal: [],
  maxBytes: null,
};

/** The databases of an attached volume begin with its name, and the cluster's own with this. */
export const RESERVED_PREFIX = 'quorlite-';

/** The mount matches each new name against all patterns. */
const PATTERNS_MAX = 100;
const PATTERN_LENGTH_MAX = 255;

/** A smaller limit is most likely a size without its unit. */
export const VOLUME_BYTES_MIN = 1_048_576;

/** The next number means "no change" to `chown`. */
const ID_MAX = 2 ** 32 - 2;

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

/** Returns the settings that are present. @throws {QuorliteError} `invalid-request` */
export function parseVolumeSettings(
  given: Readonly<Record<string, unknown>>,
): Partial<VolumeSettings> {
  const { owner, exclude, cache, acceptLocal, maxBytes, appVersion, ...rest } = given;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined)
    throw refusal(`there is no field ${JSON.stringify(unknown.slice(0, 64))}`);
  return {
    ...(owner !== undefined && { owner: parseOwner(owner) }),
    ...(exclude !== undefined && { exclude: parseList('exclude', exclude).map(parsePattern) }),
    ...(cache !== undefined && { cache: parseList('cache', cache).map(parsePattern) }),
    ...(acceptLocal !== undefined && {
      acceptLocal: parseList('acceptLocal', acceptLocal).map(parseAccepted),
    }),
    ...(maxBytes !== undefined && { maxBytes: parseLimit(maxBytes) }),
    ...(appVersion !== undefined && { appVersion: parseVersion(appVersion) }),
  };
}

/**
 * Applies a change, and returns the two lists as they are stored: `exclude` has the caches too. A
 * pattern that is given for one list leaves the other.
 */
export function storedPatternsOf(
  former: VolumeSettings,
  change: Partial<VolumeSettings>,
): Pick<VolumeSettings, 'exclude' | 'cache'> {
  const exclude = change.exclude ?? former.exclude;
  const cache = change.cache ?? former.cache.filter((pattern) => !exclude.includes(pattern));
  return { exclude: [...new Set([...exclude, ...cache])], cache };
}

/** Whether a volume may have a user's writes. The drop of any other volume has no undo. */
export function mayHaveData(attached: AttachedSettings | undefined): boolean {
  return attached?.unfinished !== true && attached?.claim?.state !== 'unused';
}

/** Whether `value` is a whole number from 0 to `max`. */
export function isCount(value: unknown, max: number): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max;
}

function parseOwner(given: unknown): VolumeSettings['owner'] {
  if (given === null) return null;
  const { uid, gid } = given as Record<string, unknown>;
  if (isCount(uid, ID_MAX) && isCount(gid, ID_MAX)) return { uid, gid };
  throw refusal(`the owner needs a "uid" and a "gid" from 0 to ${ID_MAX}`);
}

function parseList(field: string, given: unknown): string[] {
  if (given === null) return [];
  if (Array.isArray(given) && given.length <= PATTERNS_MAX) return given.map(parseText);
  throw refusal(`"${field}" must be a list of at most ${PATTERNS_MAX} patterns`);
}

function parseText(given: unknown): string {
  if (typeof given !== 'string' || given.length > PATTERN_LENGTH_MAX || given.includes('\0'))
    throw refusal(`a pattern is a text of at most ${PATTERN_LENGTH_MAX} characters`);
  return given;
}

/** Such a pattern can be absolute, and can name everything. */
function parseAccepted(given: string): string {
  const names = namesOf(given);
  if (names.length > 0 && !names.includes('..'))
    return (given.startsWith('/') ? '/' : '') + names.join('/');
  throw refusal(
    `the pattern ${JSON.stringify(given)} must be a path within the volume, such as "logs", or ` +
      'that of a mount, such as "/var/lib/redis"',
  );
}

function namesOf(pattern: string): string[] {
  return pattern.split('/').filter((name) => name !== '' && name !== '.');
}

function parsePattern(given: string): string {
  const quoted = JSON.stringify(given);
  const names = namesOf(given);
  if (given.startsWith('/') || names.includes('..'))
    throw refusal(`the pattern ${quoted} must be a path within the volume, such as "cache"`);
  if (names.every((name) => /^\*+$/.test(name)))
    throw refusal(`the pattern ${quoted} would exclude all files`);
  // As for `quorlite run`, such a pattern means directories only.
  if (given.startsWith('**/') && given.endsWith('/')) names.push('*');
  return names.join('/');
}

function parseLimit(given: unknown): number | null {
  if (given === null || given === 0) return null;
  if (isCount(given, Number.MAX_SAFE_INTEGER) && given >= VOLUME_BYTES_MIN) return given;
  throw refusal(`the size limit must be at least 1MiB (${VOLUME_BYTES_MIN} bytes), or 0 for none`);
}

function parseVersion(given: unknown): string | null {
  if (given === null || (typeof given === 'string' && isVersion(given))) return given;
  throw refusal(`expected ${VERSION_FORM}`);
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot use these settings for a volume: ${reason}`);
}
