/** The archive as the last source from which a running node repairs its blobs. */

import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { ArchivedChunks } from '../../../database/blobs/volume-blobs.ts';
import { type Access, EncryptedStore, NoArchive } from '../encrypted-store.ts';
import { withDeadlines } from '../store.ts';
import { ArchivedBlobs } from './archived-blobs.ts';

/** Repairs share one listing, and the last objects, for this long after the first of them. */
const SHARED_MS = 10_000;

/** Makes no request until the result is called. */
export function repairSourceOf({ store, keys }: Access, scope: Scope): ArchivedChunks {
  const access = { store: withDeadlines(store, scope.clock), keys };
  let opened: Promise<ArchivedBlobs> | null = null;
  const closing = scope.alarm(() => (opened = null));
  return async (ref, chunks) => {
    try {
      opened ??= EncryptedStore.open(access).then((sealed) => new ArchivedBlobs(sealed));
      const blobs = await opened;
      return (await blobs.readStored(ref, chunks)).stored;
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
      opened = null;
      return error instanceof NoArchive ? NO_BYTES : null;
    } finally {
      closing.set(SHARED_MS);
    }
  };
}
