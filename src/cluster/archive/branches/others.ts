/** The few changes that a writer makes outside its own branch. */

import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { hasCode } from '../../../base/pure/errors.ts';
import type { Random } from '../../../base/pure/prng.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { listRanges, nameOfRange } from '../blobs/range-objects.ts';
import { type Access, EncryptedStore, NoArchive, numbered, numberOf } from '../encrypted-store.ts';
import { ARCHIVE_FORMAT, isOfSameArchive, nextKeys, openKeys, withFormat } from '../keys.ts';
import { Outdated } from '../outdated.ts';
import { OwnObjects } from '../own-objects.ts';
import { keepSpare, mayBeDamagedKeys } from '../spares.ts';
import { accessToBranch, signOf, storeOfBranch } from './folders.ts';
import { type Branch, isReadable } from './read.ts';
import { ROOT } from './records.ts';

/** A writer's way to the whole archive. */
export interface WholeArchive extends Access {
  readonly random: Random;
  /** Rejects unless the place still has the writer's own branch. */
  readonly prove: () => Promise<void>;
}

/**
 * Gives the root the format that release 0.8 refuses. That release knows no branches, and would
 * restore the root's last state. @throws {QuorliteError} `disk`
 */
export async function guardRoot({ store }: Access, root: Branch): Promise<void> {
  const plain = new EncryptedStore(store, null);
  const hasKeys = isReadable(root) && root.newest > 0;
  const keys = hasKeys ? root.reader.store.keys : await plain.newestKeys();
  // No release reads a root whose keys and their spare are damaged.
  if (keys === null || (!hasKeys && hasCode(root.reader, 'corrupt'))) return;
  const raised = withFormat(keys.name, keys.text, ARCHIVE_FORMAT.branches);
  if (raised !== keys.text) await addKeys(plain, keys.name, raised);
}

/** Seals the keys of a branch with the first of the operator's, if another of them opens it. */
export async function changeKeyOf(archive: WholeArchive, branch: Branch): Promise<void> {
  if (!isReadable(branch) || branch.reader.store.keys.isFirst) return;
  const { keys: old } = branch.reader.store;
  const store = storeOfBranch(archive.store, branch.id);
  // `branch` may have been read before `guardRoot`.
  const format = Math.max(old.format, ARCHIVE_FORMAT.branches);
  const text = nextKeys(old, { keys: archive.keys, format }, archive.random);
  await archive.prove();
  const name = await addKeys(new EncryptedStore(store, null), old.name, text);
  const sealed = new EncryptedStore(store, openKeys(name, text, archive.keys));
  await keepSpare(sealed, name);
  await removeKeys(archive, sealed, numberOf(name));
}

/**
 * Deletes a settled branch, as long as it does not grow. Objects that its keys do not open stay,
 * and so do the keys of the root, which keep release 0.8 from beginning an archive there.
 */
export async function removeBranch(archive: WholeArchive, branch: Branch): Promise<void> {
  const { id, reader } = branch;
  if (!(reader instanceof NoArchive)) {
    const opening = EncryptedStore.open(accessToBranch(archive, id));
    const store = await opening.catch(nullIf(mayBeDamagedKeys, 'configuration'));
    if (store === null) return;
    await removeContent(archive, store, branch);
    if (id !== ROOT) await removeKeys(archive, store, Infinity);
  }
  if (id !== ROOT) await new EncryptedStore(archive.store, null).remove(signOf(id));
}

async function removeContent(
  archive: WholeArchive,
  store: EncryptedStore,
  { newest }: Branch,
): Promise<void> {
  const own = new OwnObjects(store);
  const next = numbered('log', newest + 1);
  const remove = async (name: string): Promise<void> => {
    await archive.prove();
    if (await store.has(next)) throw Outdated.by(next);
    await store.remove(name);
  };
  for (const range of await listRanges(store)) await remove(nameOfRange(store, range));
  // Without its log, any other object would look like the remains of a lost branch.
  for (const folder of ['base', 'probe', 'log', 'index'])
    for (const name of await namesIn(store, folder))
      if (folder === 'probe' || (await own.has(name)) === true) await remove(name);
}

async function namesIn(store: EncryptedStore, folder: string): Promise<string[]> {
  const all: string[] = [];
  for await (const names of store.list(folder)) all.push(...names);
  return all.sort();
}

/** Returns the name of the new object. */
async function addKeys(plain: EncryptedStore, after: string, text: string): Promise<string> {
  const name = numbered('keys', numberOf(after) + 1);
  const bytes = encodeText(text);
  const creation = await plain.create(name, bytes);
  if (creation === 'exists') throw Outdated.by(name);
  if (creation === 'unsupported') await plain.put(name, bytes);
  return name;
}

async function removeKeys(
  archive: WholeArchive,
  store: EncryptedStore,
  below: number,
): Promise<void> {
  for (const number of (await store.numbers('keys')).filter((one) => one < below)) {
    const name = numbered('keys', number);
    const found = await store.get(name).catch(nullIf('corrupt'));
    if (found === null || !isOfSameArchive(store.keys.text, decodeText(found))) continue;
    await archive.prove();
    await store.remove(name);
  }
}
