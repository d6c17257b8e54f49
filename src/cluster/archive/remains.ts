/** A place without a log is empty only if no other object shows that there was a log. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { EncryptedStore } from './encrypted-store.ts';
import { examineObject } from './scrub/examine.ts';
import { SPARES } from './spare-names.ts';

/** Like bases and blobs, these are uploaded only after the first log object. */
const AFTER_LOG = ['probe/progress', SPARES.index];

/** So many objects of each folder are looked at. */
const SAMPLED_MAX = 8;

/** For a reader. `folder` is the one that is missing. @throws {QuorliteError} `corrupt`, `disk` */
export async function checkNoRemains(store: EncryptedStore, folder: string): Promise<void> {
  for await (const name of remainsIn(store)) throw refusal(folder, name);
}

/**
 * For a writer that has found keys. The remains of an archive with other keys do not count, because
 * the writer leaves them alone. @throws {QuorliteError} `corrupt`, `disk`
 */
export async function checkNoOwnRemains(store: EncryptedStore): Promise<void> {
  for await (const name of remainsIn(store))
    if ((await examineObject(store, name)) !== null) throw refusal('log', name);
}

async function* remainsIn(store: EncryptedStore): AsyncGenerator<string> {
  for (const name of AFTER_LOG) if (await store.has(name)) yield name;
  for (const folder of ['base', 'blob'])
    for await (const names of store.list(folder)) {
      yield* names.slice(0, SAMPLED_MAX);
      if (names.length > 0) break;
    }
}

function refusal(folder: string, name: string): QuorliteError {
  const text = `its folder ${folder}/ is missing or not listed, although it has the object ${name}`;
  const remedy = 'Put the objects back. To begin a new archive, use an empty place';
  return new QuorliteError('corrupt', `${text}. ${remedy}`);
}
