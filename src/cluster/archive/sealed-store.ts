/**
 * Everything in an archive is *sealed* with a label that says what it is, so that a change, a cut,
 * or an object under another name is noticed. With a key, sealing is AES-256-GCM under a random
 * data key. The operator's key only encrypts the data keys, so changing it rewrites one object.
 */

import { createCipheriv, createDecipheriv, createHash, hkdfSync } from 'node:crypto';

import { decodeText, encodeText, equalBytes } from '../../base/pure/bytes.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { Between, Range, Store } from './store.ts';

const FORMAT = 1;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The operator's key is not stretched, so it must be too long to guess. */
const KEY_LENGTH_MIN = 32;

/** The content of the object `keys/N`. */
interface KeysObject {
  readonly format: number;
  /** A random text that tells this archive from all others. */
  readonly id: string;
  /** The data keys, oldest first, sealed with the operator's key; null without encryption. */
  readonly keys: string | null;
}

/** Where an archive is, and what opens it. */
export interface Access {
  readonly store: Store;
  /** The operator's keys. Any of them opens the archive, and a writer changes it to the first. */
  readonly keys: readonly string[];
}

/** The store answers, but has no archive. */
export class NoArchive extends QuorliteError {}

/** Splits the text of `--archive-key`. @throws {QuorliteError} `configuration` */
export function parseKeys(text: string | null): string[] {
  const keys = text?.split(',').map((key) => key.trim()) ?? [];
  if (keys.every((key) => key.length >= KEY_LENGTH_MIN)) return keys;
  throw new QuorliteError(
    'configuration',
    `Cannot use the key of the archive: it needs at least ${KEY_LENGTH_MIN} characters, and no ` +
      'comma. Make one with: openssl rand -hex 32',
  );
}

/** Returns the name of a numbered object. */
export function numbered(folder: string, number: number): string {
  return `${folder}/${String(number).padStart(12, '0')}`;
}

/** Reverses `numbered`. */
export function numberOf(name: string): number {
  return Number(name.slice(name.indexOf('/') + 1));
}

/** An open archive. A failure of its store becomes the error `disk`. */
export class SealedStore {
  readonly #store: Store;
  readonly #id: string;
  readonly #dataKeys: readonly Uint8Array[];

  constructor(store: Store, id: string, dataKeys: readonly Uint8Array[]) {
    [this.#store, this.#id, this.#dataKeys] = [store, id, dataKeys];
  }

  /**
   * Opens an archive. With `random`, it creates a missing one, and changes it to the first key.
   *
   * @throws {QuorliteError} `configuration` for a wrong key; `corrupt`, `wrong-version`, `disk`
   */
  static async open({ store, keys }: Access, random: Random | null): Promise<SealedStore> {
    const plain = new SealedStore(store, '', []);
    for (;;) {
      const names = await plain.numbers('keys');
      const newest = names.at(-1);
      const found = newest === undefined ? null : await readKeys(plain, numbered('keys', newest));
      const { dataKeys, isFirst } = unwrap(found, keys);
      if (found !== null && (isFirst || random === null)) {
        // An earlier object would let an earlier key open the archive.
        for (const old of random === null ? [] : names.slice(0, -1))
          await plain.remove(numbered('keys', old)).catch(() => {});
        return new SealedStore(store, found.id, dataKeys);
      }
      const hasLog = found === null && (await plain.numbers('log')).length > 0;
      if (hasLog && (await plain.numbers('keys')).length > 0) continue;
      if (hasLog) throw new QuorliteError('corrupt', 'its folder keys/ is missing, or empty');
      if (random === null) throw new NoArchive('configuration', 'there is no archive');
      const id = found?.id ?? hexadecimal(random, 32);
      const all = Buffer.concat([...dataKeys, Buffer.from(hexadecimal(random, 64), 'hex')]);
      const sealed =
        keys[0] &&
        Buffer.concat(encrypt(derive(keys[0], id), [all], id, random)).toString('base64');
      const object: KeysObject = { format: FORMAT, id, keys: sealed ?? null };
      await plain.create(numbered('keys', (newest ?? 0) + 1), encodeText(JSON.stringify(object)));
    }
  }

  /** Seals the concatenation of `pieces`. The result has pieces too, which saves copies. */
  seal(pieces: readonly Uint8Array[], label: string, random: Random): Uint8Array[] {
    const key = this.#dataKeys.at(-1);
    if (key === undefined) return [this.#hash(pieces, label), ...pieces];
    const number = Buffer.alloc(2);
    number.writeUInt16LE(this.#dataKeys.length - 1);
    return [number, ...encrypt(key, pieces, `${this.#id} ${label}`, random)];
  }

  /** Reverses `seal` for a part of the object `name`. @throws {QuorliteError} `corrupt` */
  unseal(sealed: Uint8Array, label: string, name: string): Uint8Array {
    const key = this.#dataKeys[(sealed[0] ?? 0) + 256 * (sealed[1] ?? 0)];
    const opened = key && decrypt(key, sealed.subarray(2), `${this.#id} ${label}`);
    if (opened) return opened;
    const [hash, bytes] = [sealed.subarray(0, TAG_BYTES), sealed.subarray(TAG_BYTES)];
    if (this.#dataKeys.length === 0 && equalBytes(hash, this.#hash([bytes], label))) return bytes;
    throw new QuorliteError('corrupt', `the object ${name} is truncated or altered`);
  }

  /** @throws {QuorliteError} `corrupt` if the object is missing */
  async get(name: string, range?: Range): Promise<Uint8Array> {
    const bytes = await this.#store.get(name, range).catch(failed);
    if (bytes === null) throw new QuorliteError('corrupt', `the object ${name} is missing`);
    return bytes;
  }

  create(name: string, bytes: Uint8Array): Promise<boolean> {
    return this.#store.create(name, bytes).catch(failed);
  }

  list(folder: string, between?: Between): Promise<string[]> {
    return this.#store.list(`${folder}/`, between).catch(failed);
  }

  /** Lists the numbered objects of a folder, and ignores anything else in it. */
  async numbers(folder: string, between?: Between): Promise<number[]> {
    return (await this.list(folder, between))
      .filter((name) => /\/\d{12}$/.test(name))
      .map(numberOf);
  }

  remove(name: string): Promise<void> {
    return this.#store.remove(name).catch(failed);
  }

  #hash(pieces: readonly Uint8Array[], label: string): Uint8Array {
    const hash = createHash('sha256').update(`${this.#id} ${label}\n`);
    for (const piece of pieces) hash.update(piece);
    return hash.digest().subarray(0, TAG_BYTES);
  }
}

async function readKeys(store: SealedStore, name: string): Promise<KeysObject> {
  const text = decodeText(await store.get(name));
  const [, format] = /^\{"format":(\d+),/.exec(text) ?? [];
  if (Number(format) > FORMAT)
    throw new QuorliteError('wrong-version', 'a newer quorlite has written it');
  if (/^\{"format":1,"id":"[\da-f]{32}","keys":(?:null|"[\w+/=]+")\}$/.test(text))
    return JSON.parse(text) as KeysObject;
  throw new QuorliteError('corrupt', `the object ${name} is truncated or altered`);
}

function unwrap(
  found: KeysObject | null,
  keys: readonly string[],
): { dataKeys: Uint8Array[]; isFirst: boolean } {
  const refuse = (text: string): never => {
    throw new QuorliteError('configuration', text);
  };
  if (found === null || (found.keys === null && keys.length === 0))
    return { dataKeys: [], isFirst: true };
  if (found.keys === null) return refuse('it is not encrypted. Give no key, or use a new URL');
  if (keys.length === 0) return refuse('it is encrypted. Give its key with --archive-key');
  for (const [at, key] of keys.entries()) {
    const all = decrypt(derive(key, found.id), Buffer.from(found.keys, 'base64'), found.id);
    if (all === null) continue;
    const dataKeys = Array.from({ length: all.length / 32 }, (_, n) =>
      all.subarray(32 * n, 32 * n + 32),
    );
    return { dataKeys, isFirst: at === 0 };
  }
  return refuse('the key is wrong. Give the key with which the cluster last wrote');
}

function derive(key: string, id: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', key, id, 'quorlite archive', 32));
}

function encrypt(
  key: Uint8Array,
  pieces: readonly Uint8Array[],
  label: string,
  random: Random,
): Buffer[] {
  const nonce = Buffer.from(hexadecimal(random, 2 * NONCE_BYTES), 'hex');
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(encodeText(label));
  return [nonce, ...pieces.map((one) => cipher.update(one)), cipher.final(), cipher.getAuthTag()];
}

function decrypt(key: Uint8Array, sealed: Uint8Array, label: string): Uint8Array | null {
  if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
  const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES));
  cipher.setAAD(encodeText(label)).setAuthTag(sealed.subarray(-TAG_BYTES));
  const bytes = cipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    cipher.final();
    return bytes;
  } catch {
    // The tag does not match.
    return null;
  }
}

function failed(cause: unknown): never {
  throw new QuorliteError('disk', messageOf(cause), { cause });
}
