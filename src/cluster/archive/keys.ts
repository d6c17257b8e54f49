/** The objects `keys/N`. The newest has the id of the archive, and all its data keys. */

import { hkdfSync } from 'node:crypto';

import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import { decrypt, encrypt } from './cipher.ts';

/**
 * An archive gets the second format before its first blob, and release 0.5 then refuses it. It gets
 * the third when its cluster has runs, or before a branch begins. Release 0.8 refuses that.
 */
export const ARCHIVE_FORMAT = { plain: 1, blobs: 2, branches: 3 } as const;

const KEY_BYTES = 32;

/** Two random ids agree in two of their 32 digits on average, and never in so many. */
const SAME_DIGITS_MIN = 24;

/** The content of an object `keys/N`. */
interface KeysObject {
  readonly format: number;
  /** A random text that tells this archive from all others. */
  readonly id: string;
  /** The data keys, oldest first, sealed with the operator's key; null without encryption. */
  readonly keys: string | null;
}

/** An object `keys/N` that has been opened. */
export interface Keys {
  readonly name: string;
  readonly number: number;
  readonly format: number;
  readonly text: string;
  readonly id: string;
  readonly dataKeys: readonly Uint8Array[];
  /** Whether it is sealed with the first of the operator's keys. */
  readonly isFirst: boolean;
}

/**
 * Opens the object with one of the operator's keys.
 *
 * @throws {QuorliteError} `configuration` for a wrong key; `corrupt`, `wrong-version`
 */
export function openKeys(name: string, text: string, given: readonly string[]): Keys {
  const { format, id, keys } = parseKeysObject(name, text);
  const found = { name, number: Number(name.slice('keys/'.length)), format, text, id };
  if (keys === null && given.length === 0) return { ...found, dataKeys: [], isFirst: true };
  if (keys === null) throw refusal('it is not encrypted. Give no key, or use a new URL');
  if (given.length === 0) throw refusal('it is encrypted. Give its key with --archive-key');
  for (const [at, key] of given.entries()) {
    const all = decrypt(derive(key, id), Buffer.from(keys, 'base64'), id);
    if (all === null) continue;
    const dataKeys = Array.from({ length: all.length / KEY_BYTES }, (_, n) =>
      all.subarray(KEY_BYTES * n, KEY_BYTES * (n + 1)),
    );
    return { ...found, dataKeys, isFirst: at === 0 };
  }
  throw refusal('the key is wrong. Give the key with which the cluster last wrote');
}

/** Returns the text that follows `old`, or begins an archive. A new key adds a new data key. */
export function nextKeys(
  old: Keys | null,
  wanted: { readonly keys: readonly string[]; readonly format: number },
  random: Random,
): string {
  const format = Math.max(wanted.format, old?.format ?? 0);
  if (old?.isFirst === true) return withFormat(old.name, old.text, format);
  const id = old?.id ?? hexadecimal(random, 32);
  const added = Buffer.from(hexadecimal(random, 2 * KEY_BYTES), 'hex');
  const all = Buffer.concat([...(old?.dataKeys ?? []), added]);
  const [key] = wanted.keys;
  const sealed = key === undefined ? null : encrypt(derive(key, id), [all], id, random);
  const keys = sealed && Buffer.concat(sealed).toString('base64');
  return JSON.stringify({ format, id, keys } satisfies KeysObject);
}

/** Returns an object with at least that format. It needs no key. @throws as `idOf` */
export function withFormat(name: string, text: string, format: number): string {
  const object = parseKeysObject(name, text);
  return JSON.stringify({ ...object, format: Math.max(format, object.format) });
}

/** Returns the id in an object. @throws {QuorliteError} `corrupt`, `wrong-version` */
export function idOf(name: string, text: string): string {
  return parseKeysObject(name, text).id;
}

/** Whether `found` is what damage has made of `own`, and not the keys of another archive. */
export function isAlteredKeys(name: string, own: string, found: string): boolean {
  if (found === own) return false;
  const foundId = idIn(found);
  if (foundId === undefined) return true;
  const same = Array.from(idOf(name, own)).filter((digit, at) => digit === foundId[at]);
  return same.length >= SAME_DIGITS_MIN;
}

/** Whether two objects with keys have the same id. `found` may be damaged. */
export function isOfSameArchive(own: string, found: string): boolean {
  return idIn(found) === idIn(own);
}

function idIn(text: string): string | undefined {
  return /"id":"([\da-f]{32})"/.exec(text)?.[1];
}

function parseKeysObject(name: string, text: string): KeysObject {
  const [, format] = /^\{"format":(\d+),/.exec(text) ?? [];
  if (Number(format) > ARCHIVE_FORMAT.branches)
    throw new QuorliteError('wrong-version', 'a newer quorlite has written it');
  if (/^\{"format":[123],"id":"[\da-f]{32}","keys":(?:null|"[\w+/=]+")\}$/.test(text))
    return JSON.parse(text) as KeysObject;
  throw new QuorliteError('corrupt', `the object ${name} is truncated or altered`);
}

function derive(key: string, id: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', key, id, 'quorlite archive', KEY_BYTES));
}

function refusal(text: string): QuorliteError {
  return new QuorliteError('configuration', text);
}
