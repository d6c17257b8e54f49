/**
 * Without its keys or its newest summary, nothing of an archive may be readable. So each has a
 * *spare*: a SHA-256 of the rest, a version (u8), the name of the object (text), and its bytes.
 */

import { hash } from 'node:crypto';

import { ByteReader, ByteWriter, equalBytes } from '../../base/pure/bytes.ts';
import { hasCode } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { type Access, EncryptedStore, NoArchive, numbered } from './encrypted-store.ts';
import { readHeader } from './objects.ts';
import { Reader } from './reader.ts';
import { examineObject } from './scrub/examine.ts';
import { SPARES } from './spare-names.ts';
import type { ArchiveStore } from './store.ts';

const VERSION = 1;
const HASH_BYTES = 32;

/** The spares belong to the archive if they open one of so many last log objects. */
const LAST_HEADERS = 16;

/** An archive that could be read only with `spares`, which have the bytes of objects by name. */
export interface SparedArchive {
  readonly reader: Reader;
  readonly spares: ReadonlyMap<string, Uint8Array>;
}

/** Makes the spare equal to an object with keys or a summary, if that is intact. */
export async function keepSpare(store: EncryptedStore, name: string): Promise<void> {
  const place = name.startsWith('keys/') ? SPARES.keys : SPARES.index;
  const bytes = await examineObject(store, name);
  if (bytes === null) return;
  const body = new ByteWriter().u8(VERSION).text(name).raw(bytes).view();
  const spare = Buffer.concat([hash('sha256', body, 'buffer'), body]);
  const old = await store.get(place).catch(nullIf('corrupt'));
  if (old === null || !equalBytes(old, spare)) await store.put(place, spare);
}

/** Whether damaged keys can be the cause of an error of opening an archive. */
export function mayBeDamagedKeys(error: unknown): boolean {
  const codes = ['corrupt', 'configuration', 'wrong-version'] as const;
  return !(error instanceof NoArchive) && codes.some((code) => hasCode(error, code));
}

/** Returns null if no spare stands in. The log may be damaged. @throws {QuorliteError} `disk` */
export async function openWithSpares({ store, keys }: Access): Promise<SparedArchive | null> {
  const plain = new EncryptedStore(store, null);
  const spares = new Map<string, Uint8Array>();
  const damages: string[] = [];
  for (const place of Object.values(SPARES)) {
    const spare = await readSpare(plain, place);
    if (spare === null) continue;
    const found = await plain.get(spare.name).catch(nullIf('corrupt'));
    if (found !== null && equalBytes(found, spare.bytes)) continue;
    if (found !== null) plain.noteAltered(spare.name);
    spares.set(spare.name, spare.bytes);
    damages.push(plain.lackOf(spare.name));
  }
  if (spares.size === 0) return null;
  const access = { store: withObjects(store, spares), keys };
  const sealed = await EncryptedStore.open(access).catch(nullIf(mayBeDamagedKeys));
  const reader = sealed && (await Reader.open(sealed));
  if (reader === null || !(await opensLog(reader.store))) return null;
  reader.warnings.push(...damages);
  return { reader, spares };
}

/** Whether the keys open the present log. Those of an earlier archive in this place do not. */
export async function opensLog(store: EncryptedStore): Promise<boolean> {
  const numbers = await store.numbers('log');
  for (const number of numbers.slice(-LAST_HEADERS).reverse()) {
    const header = await readHeader(store, numbered('log', number)).catch(nullIf('corrupt'));
    if (header !== null) return true;
  }
  return false;
}

/** Returns the object that a spare repeats, or null if the spare is missing or damaged. */
export async function readSpare(
  store: EncryptedStore,
  place: string,
): Promise<{ name: string; bytes: Uint8Array } | null> {
  const spare = await store.get(place).catch(nullIf('corrupt'));
  if (spare === null) return null;
  const body = spare.subarray(HASH_BYTES);
  const reader = new ByteReader(body);
  if (!equalBytes(spare.subarray(0, HASH_BYTES), hash('sha256', body, 'buffer'))) return null;
  if (reader.u8() !== VERSION) return null;
  const name = reader.text();
  return /^(keys|index)\/\d{12}$/.test(name) ? { name, bytes: reader.raw(reader.left) } : null;
}

/** Returns a store that seems to have `objects`. */
export function withObjects(
  store: ArchiveStore,
  objects: ReadonlyMap<string, Uint8Array>,
): ArchiveStore {
  return {
    place: store.place,
    has: async (name) => objects.has(name) || (await store.has(name)),
    get: async (name, range, onProgress) => {
      const bytes = objects.get(name);
      if (bytes === undefined) return await store.get(name, range, onProgress);
      return range === undefined ? bytes : bytes.subarray(range.offset, range.offset + range.bytes);
    },
    put: (name, content) => store.put(name, content),
    create: (name, bytes) => store.create(name, bytes),
    remove: (name) => store.remove(name),
    async *list(folder, after = '') {
      for await (const names of store.list(folder, after))
        yield names.filter((name) => !objects.has(name));
      yield [...objects.keys()].filter((name) => name.startsWith(folder) && name > after);
    },
  };
}
