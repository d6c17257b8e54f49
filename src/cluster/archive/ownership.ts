/**
 * Another archive can appear at a writer's path at any time: a drive is mounted, or a copy is put
 * back. That archive has objects with the same names, and a copy also has the same keys. So each
 * change of the store follows a *proof*: the store still has the writer's newest log object, whose
 * first bytes are a checksum or a nonce that no other past has.
 *
 * If a working store keeps refusing that object, the previous one stands in for it. That proof
 * permits only additions, and the first new log object ends the need for it.
 *
 * A store has no conditional deletion, so the archive can still change between the proof and the
 * request. Deletions therefore run one at a time, and a new numbered object is proven again.
 */

import { equalBytes } from '../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { KeysCopy } from '../catalog/archive-notes.ts';
import type { Creation } from '../objects/object-store.ts';
import { type Access, EncryptedStore, numbered, numberOf } from './encrypted-store.ts';
import { isOfSameArchive } from './keys.ts';
import type { Step, Summary } from './manifest.ts';
import { readHeaderWithBytes } from './objects.ts';
import { Outdated } from './outdated.ts';
import type { Reader } from './reader.ts';
import { isRefusedLog, type RefusedObject, throwWithRemedy } from './store-errors.ts';
import type { ArchiveStore } from './store.ts';

/** So many first bytes tell a log object or a summary from all others. */
const SAMPLE_BYTES = 64;

/** The newest object is unreadable after so many refusals, each after an answer of the store. */
const REFUSALS_MIN = 5;

/** The first bytes of an object. */
interface Sample {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Proves that a store has the archive of one writer. Its methods throw `Outdated` or `disk`. */
export class Ownership {
  /** Why a proof has failed. Every later proof fails too. */
  refusal: Outdated | null = null;
  /** Called with the newest object if the store keeps refusing it. */
  onUnreadable: (name: string) => void = () => {};
  readonly #store: EncryptedStore;
  /** The whole object with the keys. Null while the place is empty. */
  #keys: Sample | null;
  /** The newest log object, or the summary with which the log restarts. Null without a log. */
  #head: Sample | null = null;
  /** What has proven the archive before `#head`, or the summary of `#head`. */
  #standIn: Sample | null = null;
  /** How often in a row the store has refused `#head`, although it has answered in between. */
  #refusals = 0;
  #hasAnswered = false;
  /** The highest number of a log object whose upload has begun. */
  #begun = 0;

  /** Use `of` or `ofEmptyPlace`. */
  constructor(store: ArchiveStore, keys: Sample | null) {
    this.#store = new EncryptedStore(store, null);
    this.#keys = keys;
  }

  /** For a place that had no archive. */
  static ofEmptyPlace(store: ArchiveStore): Ownership {
    return new Ownership(store, null);
  }

  /** For the archive that `reader` has read from `store`, with `repairs` in place of objects. */
  static async of(
    store: ArchiveStore,
    reader: Reader,
    repairs: ReadonlyMap<string, Uint8Array>,
  ): Promise<Ownership> {
    const { name, text } = reader.store.keys;
    const ownership = new Ownership(store, { name, bytes: Buffer.from(text) });
    if (reader.manifest.number === 0) return ownership;
    ownership.#head = await headOf(new EncryptedStore(store, reader.store.keys), reader);
    if (ownership.#head === null && reader.damage === null && repairs.size === 0)
      throw new Outdated('moved', 'it has changed while it was read');
    return ownership;
  }

  /** Resolves if the store has the newest object of this writer. That permits additions. */
  async prove(): Promise<void> {
    try {
      await this.#proveNewest();
      this.#refusals = 0;
    } catch (error) {
      if (!isRefusedLog(error)) throw error;
      if (this.#hasAnswered) this.#refusals++;
      this.#hasAnswered = false;
      if (this.#refusals < REFUSALS_MIN) throw error;
      this.onUnreadable(error.object);
      await this.#proveByStandIn(error);
    }
  }

  /** Call it when the store has answered a request, which tells a refusal from an outage. */
  onAnswer(): void {
    this.#hasAnswered = true;
  }

  /** Also requires that no other writer has gone on from there. That permits deletions. */
  async proveSole(): Promise<void> {
    const keys = this.#keys;
    const next = this.#head === null ? 1 : numberOf(this.#head.name) + 1;
    const [hasKeys, hasNext] = await Promise.all([
      keys === null || this.#has(keys),
      this.#exists(numbered('log', next)),
    ]);
    if (keys !== null && !hasKeys) this.#refuse(lackOf(keys));
    if (hasNext && next > this.#begun) this.#refuse(Outdated.by(numbered('log', next)));
    await this.#proveNewest();
  }

  /** Stores keys, a log object or a summary. With `exists`, another object has that name. */
  async add(name: string, bytes: Uint8Array, isConditional: boolean): Promise<Creation> {
    const store = this.#store;
    const isKeys = name.startsWith('keys/');
    const added = { name, bytes: new Uint8Array(isKeys ? bytes : bytes.subarray(0, SAMPLE_BYTES)) };
    // A store may ignore the condition, although it has passed the test.
    const [found] = await Promise.all([this.#find(added), this.prove()]);
    if (found === 'other') return 'exists';
    const isLog = name.startsWith('log/');
    if (isLog) this.#begun = numberOf(name);
    // An earlier attempt may have stored the log object, and then failed.
    const isStored = isLog && found === 'same';
    const creation = isStored ? 'created' : await store.add(name, bytes, isConditional);
    if (creation !== 'created') return creation;
    await this.#confirm(added);
    if (isKeys) this.#keys = added;
    else this.#onAdded(added);
    return 'created';
  }

  /** Replaces damaged keys or a damaged summary. A proof needs an intact log object. */
  async putBack(name: string, bytes: Uint8Array): Promise<void> {
    if (this.#head !== null) await this.#proveNewest();
    await this.#store.put(name, bytes);
  }

  async #proveNewest(): Promise<void> {
    if (this.refusal !== null) throw this.refusal;
    const sample = this.#head ?? this.#keys;
    if (sample === null) return await this.#proveEmpty();
    if (await this.#has(sample)) return;
    // The writer may have gone on meanwhile, and deleted the object.
    if (sample !== (this.#head ?? this.#keys)) return await this.#proveNewest();
    this.#refuse(lackOf(sample));
  }

  /** An older copy also has the stand-in, so the store must list the refused object too. */
  async #proveByStandIn(refused: RefusedObject): Promise<void> {
    const { object } = refused;
    const standIn = this.#standIn;
    if (standIn === null) throwWithRemedy(refused);
    const hasStandIn = await this.#has(standIn).catch(nullIf('disk'));
    const number = numberOf(object);
    const listed = await this.#store.numbers(object.slice(0, object.indexOf('/')), number - 1);
    if (hasStandIn !== true || !listed.includes(number)) throwWithRemedy(refused);
  }

  #onAdded(added: Sample): void {
    if (this.#head !== null && numberOf(added.name) <= numberOf(this.#head.name)) {
      this.#standIn = added;
      return;
    }
    this.#standIn = this.#head ?? this.#keys;
    this.#head = added;
    this.#refusals = 0;
  }

  /** Takes a new object back if it has arrived in another archive, whose log it would damage. */
  async #confirm(added: Sample): Promise<void> {
    try {
      await (this.#keys === null ? this.#proveOnlyKeys(added.name) : this.prove());
    } catch (error) {
      if (error instanceof Outdated && !(await this.#mayBeInUse(added)) && (await this.#has(added)))
        await this.#store.remove(added.name);
      throw error;
    }
  }

  /** Whether a later writer of the same archive may have gone on from an object. */
  async #mayBeInUse({ name, bytes }: Sample): Promise<boolean> {
    const store = this.#store;
    const own = Buffer.from(this.#keys?.bytes ?? bytes).toString();
    for (const number of await store.numbers('keys')) {
      const keys = await store.get(numbered('keys', number)).catch(nullIf('corrupt'));
      if (keys !== null && !isOfSameArchive(own, Buffer.from(keys).toString())) return false;
    }
    if (name.startsWith('keys/')) return true;
    const later = await Promise.all(['log', 'index'].map((one) => store.numbers(one)));
    return later.flat().some((number) => number > numberOf(name));
  }

  async #proveEmpty(): Promise<void> {
    if (await this.#store.hasLog()) this.#refuse(appeared());
    await this.#proveOnlyKeys(null);
  }

  async #proveOnlyKeys(own: string | null): Promise<void> {
    const numbers = await this.#store.numbers('keys');
    if (numbers.some((number) => numbered('keys', number) !== own)) this.#refuse(appeared());
  }

  async #find(sample: Sample): Promise<'none' | 'same' | 'other'> {
    if (!(await this.#exists(sample.name))) return 'none';
    return (await this.#has(sample)) ? 'same' : 'other';
  }

  /** For a missing object, this takes a bucket one request, and `has` takes two. */
  async #exists(name: string): Promise<boolean> {
    const found = await this.#store.get(name, { offset: 0, bytes: 1 }).catch(nullIf('corrupt'));
    this.onAnswer();
    return found !== null;
  }

  async #has({ name, bytes }: Sample): Promise<boolean> {
    const isKeys = name.startsWith('keys/');
    const check = (found: Uint8Array): true => {
      if (equalBytes(isKeys ? found : found.subarray(0, SAMPLE_BYTES), bytes)) return true;
      throw new QuorliteError('corrupt', `the object ${name} differs`);
    };
    const range = isKeys ? undefined : { offset: 0, bytes: SAMPLE_BYTES };
    return (await this.#store.openRange(name, range, check).catch(nullIf('corrupt'))) !== null;
  }

  #refuse(refusal: Outdated): never {
    this.refusal ??= refusal;
    throw this.refusal;
  }
}

/**
 * Opens the archive for a node that uploads a base, but is not the writer. `copy` has the keys with
 * which the cluster last wrote. @throws {QuorliteError} `unavailable` if it is another archive
 */
export async function openOwnArchive(
  access: Access,
  copy: KeysCopy | null,
): Promise<EncryptedStore> {
  const store = await EncryptedStore.open(access);
  if (copy === null || isOfSameArchive(copy.text, store.keys.text)) return store;
  const text = `a node finds another archive at ${access.store.place}`;
  throw new QuorliteError('unavailable', `${text}. Give all nodes the same URL and mounts`);
}

/** Returns a sample of the object at which the manifest of `reader` ends, or null. */
async function headOf(store: EncryptedStore, { manifest }: Reader): Promise<Sample | null> {
  for (const folder of ['log', 'index']) {
    const name = numbered(folder, manifest.number);
    try {
      const [header, , bytes] = await readHeaderWithBytes<Step | Summary>(store, name);
      const { cluster, timeMs } = 'manifest' in header ? header.manifest : header;
      if (cluster === manifest.cluster && timeMs === manifest.timeMs)
        return { name, bytes: new Uint8Array(bytes.subarray(0, SAMPLE_BYTES)) };
    } catch (error) {
      if (!hasCode(error, 'corrupt')) throw error;
    }
  }
  return null;
}

function appeared(): Outdated {
  return new Outdated('moved', 'an archive has appeared in its place');
}

function lackOf({ name }: Sample): Outdated {
  const text = `the object ${name} is missing or altered, or another archive has taken its place`;
  return new Outdated('moved', text);
}
