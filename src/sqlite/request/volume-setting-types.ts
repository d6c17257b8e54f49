/** The types of a volume's settings: how a value is checked, and how it is written as text. */

import { isVersion, VERSION_FORM } from '../../base/pure/app-versions.ts';
import { QuorliteError } from '../../base/pure/errors.ts';

/** One type of setting. Its functions throw a `QuorliteError` with the code `invalid-request`. */
export type SettingType<V> = {
  readonly default: V;
  /** Checks a value of JSON other than null, and returns it in its one form. */
  parse(given: unknown, field: string): V;
  /** Returns the JSON that a text stands for, which `parse` has yet to check. */
  fromText(text: string): unknown;
  toText(value: V): string;
} & (
  | { readonly kind: 'patterns' | 'mount patterns' | 'owner' | 'size' | 'version' }
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
);

/** The owner of a volume's top directory. */
export interface VolumeOwner {
  readonly uid: number;
  readonly gid: number;
}

/** The mount matches each new name against all patterns. */
const PATTERNS_MAX = 100;
const PATTERN_LENGTH_MAX = 255;

/** A smaller limit is most likely a size without its unit. */
export const VOLUME_BYTES_MIN = 1_048_576;

/** The next number means "no change" to `chown`. */
const ID_MAX = 2 ** 32 - 2;

/** Patterns for some of the paths within a volume. */
export const PATTERNS: SettingType<readonly string[]> = {
  kind: 'patterns',
  default: [],
  parse: (given, field) => parseList(field, given).map(parsePattern),
  fromText: (text) => text.split(/[,\n]/).flatMap((pattern) => pattern.trim() || []),
  toText: (patterns) => patterns.join(','),
};

/** Patterns that can also be absolute, and can name everything. */
export const MOUNT_PATTERNS: SettingType<readonly string[]> = {
  ...PATTERNS,
  kind: 'mount patterns',
  parse: (given, field) => parseList(field, given).map(parseMountPattern),
};

/** A user and a group, as numbers. */
export const OWNER: SettingType<VolumeOwner | null> = {
  kind: 'owner',
  default: null,
  parse(given) {
    const { uid, gid } = given as Record<string, unknown>;
    if (isCount(uid, ID_MAX) && isCount(gid, ID_MAX)) return { uid, gid };
    throw settingsRefusal(`the owner needs a "uid" and a "gid" from 0 to ${ID_MAX}`);
  },
  fromText(text) {
    const match = /^(\d{1,10}):(\d{1,10})$/.exec(text);
    if (match !== null) return { uid: Number(match[1]), gid: Number(match[2]) };
    throw new QuorliteError('invalid-request', 'Give a user and a group as numbers: "1000:1000"');
  },
  toText: (owner) => (owner === null ? 'none' : `${owner.uid}:${owner.gid}`),
};

/** A number of bytes, where 0 means no limit. */
export const SIZE_LIMIT: SettingType<number | null> = {
  kind: 'size',
  default: null,
  parse(given) {
    if (given === 0) return null;
    if (isCount(given, Number.MAX_SAFE_INTEGER) && given >= VOLUME_BYTES_MIN) return given;
    throw settingsRefusal(
      `the size limit must be at least 1MiB (${VOLUME_BYTES_MIN} bytes), or 0 for none`,
    );
  },
  fromText: (text) => (/^\d+$/.test(text) ? Number(text) : text),
  toText: (bytes) => String(bytes ?? 0),
};

/** A version of an application. */
export const APP_VERSION: SettingType<string | null | undefined> = {
  kind: 'version',
  default: undefined,
  parse(given) {
    if (typeof given === 'string' && isVersion(given)) return given;
    throw settingsRefusal(`expected ${VERSION_FORM}`);
  },
  fromText: (text) => text,
  toText: (version) => version ?? 'none',
};

/** One of a few words. The first is the default. */
export function choice<const Word extends string>(
  choices: readonly [Word, ...Word[]],
): SettingType<Word> {
  return {
    kind: 'choice',
    choices,
    default: choices[0],
    parse(given, field) {
      const word = choices.find((one) => one === given);
      if (word !== undefined) return word;
      throw settingsRefusal(`"${field}" must be one of ${choices.join(', ')}`);
    },
    fromText: (text) => text,
    toText: (word) => word,
  };
}

/** Whether `value` is a whole number from 0 to `max`. */
export function isCount(value: unknown, max: number): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max;
}

/** Returns the error for settings that a client has given. */
export function settingsRefusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot use these settings for a volume: ${reason}`);
}

function parseList(field: string, given: unknown): string[] {
  if (Array.isArray(given) && given.length <= PATTERNS_MAX) return given.map(parseText);
  throw settingsRefusal(`"${field}" must be a list of at most ${PATTERNS_MAX} patterns`);
}

function parseText(given: unknown): string {
  if (typeof given !== 'string' || given.length > PATTERN_LENGTH_MAX || given.includes('\0'))
    throw settingsRefusal(`a pattern is a text of at most ${PATTERN_LENGTH_MAX} characters`);
  return given;
}

function parseMountPattern(given: string): string {
  const names = namesOf(given);
  if (names.length > 0 && !names.includes('..'))
    return (given.startsWith('/') ? '/' : '') + names.join('/');
  throw settingsRefusal(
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
    throw settingsRefusal(
      `the pattern ${quoted} must be a path within the volume, such as "cache"`,
    );
  if (names.every((name) => /^\*+$/.test(name)))
    throw settingsRefusal(`the pattern ${quoted} would exclude all files`);
  // As for `quorlite run`, such a pattern means directories only.
  if (given.startsWith('**/') && given.endsWith('/')) names.push('*');
  return names.join('/');
}
