import { createHash } from 'node:crypto';
import { basename } from 'node:path';

import { isMetadataDatabase, POSITIONS } from './names.ts';

/** A database's name has at most this many characters. */
const LENGTH_MAX = 64;

const HASH_DIGITS = 8;

/**
 * Yields the names to try for the database of a file, in order and without end: its base name
 * without SQLite's usual extensions, then its whole path, then that with a hash. Several paths can
 * yield one name, so only the catalog says which database a path has.
 */
export function* namesFor(path: string): Iterable<string> {
  const short = nameOf(withoutExtension(basename(path)));
  const whole = withoutExtension(path).replace(/^\/+/, '').replaceAll('/', '-');
  const long = nameOf(whole);
  if (short !== POSITIONS) yield short;
  if (long !== short && long !== POSITIONS) yield long;
  yield* hashedNames(whole, path);
}

/** Like `namesFor`, in an attached volume. Each name begins with that of the volume. */
export function* namesInVolume(volume: string, path: string): Iterable<string> {
  const whole = `${volume}.${withoutExtension(path).replaceAll('/', '-')}`;
  yield nameOf(whole);
  yield* hashedNames(whole, `${volume}/${path}`);
}

/** No file may take a name with the prefix of volumes, so a search among those would never end. */
function* hashedNames(text: string, path: string): Iterable<string> {
  const name = usable(text);
  const start = isMetadataDatabase(`${name}-`) ? `_${name}` : name;
  for (let attempt = 0; ; attempt++) yield withHash(start, `${attempt} ${path}`);
}

function withoutExtension(path: string): string {
  return path.replace(/(?<=[^/])\.(?:db3?|sqlite3?)$/i, '');
}

function nameOf(text: string): string {
  const name = usable(text);
  return name.length <= LENGTH_MAX ? name : withHash(name, text);
}

function usable(text: string): string {
  return text.normalize('NFC').replaceAll(/^[.-]|[^\p{L}\p{N}_.-]/gu, '_');
}

function withHash(name: string, hashed: string): string {
  const hash = createHash('sha256').update(hashed).digest('hex').slice(0, HASH_DIGITS);
  const start = name.slice(0, LENGTH_MAX - HASH_DIGITS - 1).replace(/\p{Cs}$/u, '');
  return `${start}-${hash}`;
}
