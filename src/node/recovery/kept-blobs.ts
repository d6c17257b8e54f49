import { Scope } from '../../base/system/scope.ts';
import { BlobFiles, blobKeyOf } from '../../database/blobs/files.ts';
import {
  type BlobId,
  type BlobRef,
  chunksAround,
  isIntactChunk,
} from '../../database/blobs/format.ts';
import type { KeptGroups } from './kept-groups.ts';

/** The blobs of one volume on a stopped node. */
export class KeptBlobs {
  readonly #files: BlobFiles;
  /** How much of each blob is known to be there. */
  readonly #lengths = new Map<BlobId, number>();

  constructor({ survivor, dataPath }: KeptGroups, volume: string) {
    const ignored = { onSyncFailed: () => {}, onSyncSlow: () => {} };
    const place = { disk: survivor.examined.disk, scope: new Scope(survivor.ports), dataPath };
    this.#files = new BlobFiles({ ...place, ...ignored }, blobKeyOf(volume));
  }

  has(ref: BlobRef): boolean {
    const known = this.#lengths.get(ref.id) ?? this.#files.confirmedLength(ref.id);
    // After a power loss, the header of a blob may lag behind its content.
    const isThere = chunksAround(ref, { from: Math.min(known, ref.length), to: ref.length }).every(
      (chunk) => known >= ref.length || isIntactChunk(ref, chunk, this.#files.read(ref.id, chunk)),
    );
    this.#lengths.set(ref.id, isThere ? Math.max(known, ref.length) : known);
    return isThere;
  }
}
