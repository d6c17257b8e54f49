import { QuorliteError } from '../../base/pure/errors.ts';

/** The names on the way to a file or a directory of a volume. Empty for the whole volume. */
export type VolumePath = readonly string[];

/** Linux allows no longer path. */
const PATH_BYTES_MAX = 4096;

/** Splits the path of an export. @throws {QuorliteError} with `code` if it leaves the volume */
export function parseVolumePath(text: string, code: QuorliteError['code']): VolumePath {
  const names = text.split('/').filter((name) => name !== '' && name !== '.');
  if (Buffer.byteLength(text) > PATH_BYTES_MAX)
    throw new QuorliteError(code, `Cannot export a path of more than ${PATH_BYTES_MAX} bytes`);
  if (!text.startsWith('/') && !names.includes('..')) return names;
  const remedy = 'give a path within the volume, such as uploads/logo.png';
  throw new QuorliteError(code, `Cannot export ${text}: ${remedy}`);
}
