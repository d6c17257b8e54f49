import { posix } from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';

/** The names on the way to a file or a directory of a volume. Empty for the whole volume. */
export type VolumePath = readonly string[];

/** Linux allows no longer path. */
const PATH_BYTES_MAX = 4096;

/**
 * Returns the target of a symbolic link as seen from the volume's top, if the target is absolute or
 * above that top. Such a link does not follow a copy of the volume. Returns null for other links.
 */
export function outwardTargetOf(link: string, target: string): string | null {
  if (posix.isAbsolute(target)) return target;
  const fromTop = posix.join(posix.dirname(link), target);
  return fromTop.split('/')[0] === '..' ? fromTop : null;
}

/** Splits the path of an export. @throws {QuorliteError} with `code` if it leaves the volume */
export function parseVolumePath(text: string, code: QuorliteError['code']): VolumePath {
  const names = text.split('/').filter((name) => name !== '' && name !== '.');
  if (Buffer.byteLength(text) > PATH_BYTES_MAX)
    throw new QuorliteError(code, `Cannot export a path of more than ${PATH_BYTES_MAX} bytes`);
  if (!text.startsWith('/') && !names.includes('..')) return names;
  const remedy = 'give a path within the volume, such as uploads/logo.png';
  throw new QuorliteError(code, `Cannot export ${text}: ${remedy}`);
}
