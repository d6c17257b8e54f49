/**
 * Everything in an archive is stored with a label that says what it is, so that a change, a cut,
 * or an object under another name is noticed. With a key, the cipher is AES-256-GCM under a random
 * data key. The operator's key only encrypts the data keys, so changing it rewrites one object.
 */

import { createHash } from 'node:crypto';

import { must } from '../../base/pure/assert.ts';
import { decodeText, equalBytes } from '../../base/pure/bytes.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Random } from '../../base/pure/prng.ts';
import {
  contentOf,
  type Creation,
  isThrottled,
  type OnObjectSize,
  type Range,
} from '../objects/object-store.ts';
import { decrypt, encrypt } from './cipher.ts';
import { type Keys, openKeys } from './keys.ts';
import { sparedName } from './spare-names.ts';
import { RefusedObject, unlisted } from './store-errors.ts';
import { type ArchiveStore, Unanswered } from './store.ts';

const HASH_BYTES = 16;

/** A name has twelve digits. */
export const NUMBER_MAX = 999_999_999_999;

/** The operator's key is not stretched, so it must be too long to guess. */
const KEY_LENGTH_MIN = 32;

/** Where an archive is, and what opens it. */
export interface Access {
  readonly store: ArchiveStore;
  /** The operator's keys. Any of them opens the archive, and a writer changes it to the first. */
  readonly keys: readonly string[];
  /** The URL as the user has given it. It may choose a branch for a reader. */
  readonly url?: string;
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
export class EncryptedStore {
  /** The objects that were found truncated or altered. For `has`, they do not exist. */
  readonly altered: Set<string> = new Set();
  /** How many objects have been added to `altered`. */
  alterations = 0;
  onUpload: OnObjectSize = () => {};
  readonly #store: ArchiveStore;
  readonly #keys: Keys | null;

  /** Without `keys`, nothing can be encrypted or decrypted. */
  constructor(store: ArchiveStore, keys: Keys | null) {
    this.#store = store;
    this.#keys = keys;
  }

  /** @throws {QuorliteError} `configuration` for a wrong key; `corrupt`, `wrong-version`, `disk` */
  static async open({ store, keys: given }: Access): Promise<EncryptedStore> {
    const keys = await new EncryptedStore(store, null).readKeys(given);
    if (keys === null) throw new NoArchive('configuration', 'there is no archive');
    return new EncryptedStore(store, keys);
  }

  get keys(): Keys {
    return must(this.#keys, () => 'The keys of the archive have not been read');
  }

  /** Opens the newest keys with the operator's. Returns null for an empty archive. */
  async readKeys(given: readonly string[]): Promise<Keys | null> {
    const first = await this.newestKeys();
    const hidden = first === null ? await this.#keysByName() : null;
    if (first === null && hidden === null && !(await this.hasLog())) return null;
    // A writer may have begun the archive meanwhile.
    const found = first ?? (await this.newestKeys());
    if (found === null && hidden !== null) throw unlisted(hidden);
    if (found === null) throw new QuorliteError('corrupt', 'its folder keys/ is missing, or empty');
    return openKeys(found.name, found.text, given);
  }

  async newestKeys(): Promise<{ readonly name: string; readonly text: string } | null> {
    for (let missing: string | null = null; ;) {
      const number = (await this.numbers('keys')).at(-1);
      if (number === undefined) return null;
      const name = numbered('keys', number);
      // A writer may have replaced the object since the listing.
      const bytes: Uint8Array | null =
        name === missing ? await this.get(name) : await this.#store.get(name).catch(failed);
      if (bytes !== null) return { name, text: decodeText(bytes) };
      missing = name;
    }
  }

  /** Whether there is a log object or a summary. */
  async hasLog(): Promise<boolean> {
    for (const folder of ['index', 'log'])
      for await (const numbers of this.numberPages(folder)) if (numbers.length > 0) return true;
    return false;
  }

  /** Encrypts the concatenation of `pieces`. The result has pieces too, which saves copies. */
  encrypt(pieces: readonly Uint8Array[], label: string, random: Random): Uint8Array[] {
    const key = this.keys.dataKeys.at(-1);
    if (key === undefined) return [this.#hash(pieces, label), ...pieces];
    const number = Buffer.alloc(2);
    number.writeUInt16LE(this.keys.dataKeys.length - 1);
    return [number, ...encrypt(key, pieces, `${this.keys.id} ${label}`, random)];
  }

  /** Reverses `encrypt` for a part of the object `name`. @throws {QuorliteError} `corrupt` */
  decrypt(encrypted: Uint8Array, label: string, name: string): Uint8Array {
    const key = this.keys.dataKeys[(encrypted[0] ?? 0) + 256 * (encrypted[1] ?? 0)];
    const opened = key && decrypt(key, encrypted.subarray(2), `${this.keys.id} ${label}`);
    if (opened) return opened;
    const [hash, bytes] = [encrypted.subarray(0, HASH_BYTES), encrypted.subarray(HASH_BYTES)];
    if (this.keys.dataKeys.length === 0 && equalBytes(hash, this.#hash([bytes], label)))
      return bytes;
    throw new QuorliteError('corrupt', `the object ${name} is truncated or altered`);
  }

  /** @throws {QuorliteError} `corrupt` if the object is missing */
  async get(name: string, range?: Range): Promise<Uint8Array> {
    const bytes = await this.#store.get(name, range).catch((cause: unknown) => {
      if (cause instanceof Unanswered || isThrottled(cause)) failed(cause);
      throw new RefusedObject(name, cause);
    });
    if (bytes === null) throw new QuorliteError('corrupt', `the object ${name} is missing`);
    return bytes;
  }

  /**
   * Returns what `open` makes of the bytes from the start of `range`, which may exceed its end. A
   * store may return other bytes than the range, so only the whole object shows damage: if `open`
   * throws `corrupt`, it gets a second attempt with that. @throws {QuorliteError} `corrupt`, `disk`
   */
  async openRange<T>(
    name: string,
    range: Range | undefined,
    open: (bytes: Uint8Array) => T | Promise<T>,
  ): Promise<T> {
    const bytes = await this.get(name, range);
    try {
      return await open(bytes);
    } catch (error) {
      if (!hasCode(error, 'corrupt')) throw error;
      const whole = await this.get(name);
      return await open(whole.subarray(range?.offset));
    }
  }

  async has(name: string): Promise<boolean> {
    return !this.altered.has(name) && (await this.#store.has(name).catch(failed));
  }

  noteAltered(name: string): void {
    if (!this.altered.has(name)) this.alterations++;
    this.altered.add(name);
  }

  /** Says why `has` is false for an object. */
  lackOf(name: string): string {
    return `the object ${name} is ${this.altered.has(name) ? 'truncated or altered' : 'missing'}`;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    await this.#store.put(name, contentOf(bytes)).catch(failed);
    this.altered.delete(name);
    this.onUpload(name, bytes.length);
  }

  async create(name: string, bytes: Uint8Array): Promise<Creation> {
    const creation = await this.#store.create(name, bytes).catch(failed);
    if (creation === 'created') this.onUpload(name, bytes.length);
    return creation;
  }

  /** Stores an object. Unless `isConditional`, the result is always `created`. */
  async add(name: string, bytes: Uint8Array, isConditional: boolean): Promise<Creation> {
    if (isConditional) return await this.create(name, bytes);
    await this.put(name, bytes);
    return 'created';
  }

  /** Yields the names in a folder, some at a time and in any order. */
  async *list(
    folder: string,
    after = '',
    onSize?: OnObjectSize,
  ): AsyncGenerator<readonly string[]> {
    const prefix = `${folder}/`;
    const pages = new Set<string>();
    try {
      for await (const names of this.#store.list(prefix, after, onSize)) {
        const page = `${names.length} ${names[0]} ${names.at(-1)}`;
        if (names.length > 0 && pages.has(page))
          throw new Error(`the storage repeats a page of its listing of ${prefix}`);
        pages.add(page);
        yield names.filter((name) => name.startsWith(prefix) && name > after);
      }
    } catch (error) {
      failed(error);
    }
  }

  /** The same for the numbers of the numbered objects. It ignores anything else. */
  async *numberPages(
    folder: string,
    after = 0,
    onSize?: OnObjectSize,
  ): AsyncGenerator<readonly number[]> {
    const start = after === 0 ? '' : numbered(folder, after);
    for await (const names of this.list(folder, start, onSize))
      yield names.filter((name) => /^\w+\/\d{12}$/.test(name)).map(numberOf);
  }

  /** Returns all of `numberPages`, in ascending order. */
  async numbers(folder: string, after = 0): Promise<number[]> {
    const all: number[] = [];
    for await (const numbers of this.numberPages(folder, after)) all.push(...numbers);
    return all.sort((a, b) => a - b);
  }

  async remove(name: string): Promise<void> {
    await this.#store.remove(name).catch(failed);
    this.altered.delete(name);
  }

  /** Looks for keys without a listing. Returns their name, or null. */
  async #keysByName(): Promise<string | null> {
    for (const name of [numbered('keys', 1), await sparedName(this, 'keys')])
      if (name !== null && (await this.has(name))) return name;
    return null;
  }

  #hash(pieces: readonly Uint8Array[], label: string): Uint8Array {
    const hash = createHash('sha256').update(`${this.keys.id} ${label}\n`);
    for (const piece of pieces) hash.update(piece);
    return hash.digest().subarray(0, HASH_BYTES);
  }
}

function failed(cause: unknown): never {
  throw new QuorliteError('disk', messageOf(cause), { cause });
}
