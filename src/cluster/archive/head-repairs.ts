/**
 * Reads an archive for a new writer, also if its keys or its newest summary are damaged. Nothing is
 * written here, because the archive may turn out to be another cluster's.
 */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { KeysCopy } from '../catalog/archive-notes.ts';
import { type Access, EncryptedStore, numberOf } from './encrypted-store.ts';
import { isAlteredKeys, isOfSameArchive, type Keys, openKeys } from './keys.ts';
import { Reader } from './reader.ts';
import { SPARES } from './spare-names.ts';
import { mayBeDamagedKeys, opensLog, openWithSpares, readSpare, withObjects } from './spares.ts';
import { unlisted } from './store-errors.ts';

/** The keys of an archive, or null if it is empty, and its log. */
interface Read {
  readonly old: Keys | null;
  readonly reader: Reader;
}

/** An archive as it will be once the store has `repairs`, which are objects by name. */
export interface RepairableArchive extends Read {
  readonly repairs: ReadonlyMap<string, Uint8Array>;
}

/** `copy` has the keys with which the cluster last wrote there. @throws {QuorliteError} */
export async function readForWriter(
  access: Access,
  copy: KeysCopy | null,
): Promise<RepairableArchive> {
  const repairs = new Map<string, Uint8Array>();
  if (copy !== null && (await needsOwnKeys(access, copy)))
    repairs.set(copy.name, encodeText(copy.text));
  const repaired = { keys: access.keys, store: withObjects(access.store, repairs) };
  const found = await read(repaired).catch(nullIf(mayBeDamagedKeys));
  if (found?.reader.damage === null) return { ...found, repairs };
  const opened = await openWithSpares(repaired);
  // Log objects that the spares do not open may be those of another archive, which needs its keys.
  const spared = opened?.reader.damage === null ? opened : null;
  // An object may also seem to be missing because the previous writer has just deleted it.
  const again = await read(repaired).catch(nullIf(mayBeDamagedKeys));
  if (again !== null && (again.reader.damage === null || spared === null))
    return { ...again, repairs };
  for (const [name, bytes] of spared?.spares ?? []) repairs.set(name, bytes);
  return { ...(await read(repaired)), repairs };
}

/** Whether the cluster's keys are altered, or lost while objects of their archive remain. */
async function needsOwnKeys({ store, keys }: Access, { name, text }: KeysCopy): Promise<boolean> {
  const plain = new EncryptedStore(store, null);
  const newest = await plain.newestKeys();
  const isAltered = newest?.name === name && isAlteredKeys(name, text, newest.text);
  if (!isAltered && newest !== null) {
    if (numberOf(newest.name) >= numberOf(name)) return false;
    if (!isOfSameArchive(text, newest.text)) return false;
  }
  if (!isAltered && (await plain.has(name))) throw unlisted(name);
  if (!isAltered && !(await plain.hasLog())) return false;
  if (newest !== null && isOfSameArchive(text, newest.text)) return true;
  // The keys that are missing or unreadable may be those of another archive.
  if (await opensLog(new EncryptedStore(store, openKeys(name, text, keys)))) return true;
  const spare = await readSpare(plain, SPARES.keys);
  return spare === null ? isAltered : isOfSameArchive(text, decodeText(spare.bytes));
}

async function read(access: Access): Promise<Read> {
  const old = await new EncryptedStore(access.store, null).readKeys(access.keys);
  const store = new EncryptedStore(access.store, old);
  return { old, reader: old === null ? new Reader(store) : await Reader.open(store) };
}
