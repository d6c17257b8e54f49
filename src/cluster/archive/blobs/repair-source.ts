/** The archive as the last source from which a running node repairs its blobs. */

import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { ArchivedChunks } from '../../../database/blobs/volume-blobs.ts';
import { accessToBranch, listBranches } from '../branches/folders.ts';
import { ROOT } from '../branches/records.ts';
import { type Access, EncryptedStore, NoArchive } from '../encrypted-store.ts';
import { withDeadlines } from '../store.ts';
import { ArchivedBlobs } from './archived-blobs.ts';

/** Repairs share one listing, and the last objects, for this long after the first of them. */
const SHARED_MS = 10_000;

/** Makes no request until the result is called. */
export function repairSourceOf({ store, keys }: Access, scope: Scope): ArchivedChunks {
  const access = { store: withDeadlines(store, scope.clock), keys };
  let opened: Promise<ArchivedBlobs[]> | null = null;
  const closing = scope.alarm(() => (opened = null));
  return async (ref, chunks) => {
    try {
      opened ??= blobsOfBranches(access);
      let best: Uint8Array | null = null;
      for (const blobs of await opened) {
        const { stored, damage } = await blobs.readStored(ref, chunks);
        if (damage === null) return stored;
        best ??= stored;
      }
      if (best === null) opened = null;
      return best ?? NO_BYTES;
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      opened = null;
      return null;
    } finally {
      closing.set(SHARED_MS);
    }
  };
}

/** A blob has a random id, and is only appended to. So any branch that has a chunk has the same. */
async function blobsOfBranches(access: Access): Promise<ArchivedBlobs[]> {
  const all: ArchivedBlobs[] = [];
  const failures: unknown[] = [];
  for (const id of [...(await listBranches(access.store)), ROOT])
    try {
      all.push(new ArchivedBlobs(await EncryptedStore.open(accessToBranch(access, id))));
    } catch (error) {
      if (hasCode(error, 'disk')) throw error;
      if (!(error instanceof NoArchive)) failures.push(error);
    }
  if (all.length === 0 && failures.length > 0) throw failures[0];
  return all;
}
