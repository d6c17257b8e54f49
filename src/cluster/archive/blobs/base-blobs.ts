/** The list of a base's blobs. It says what the base needs, without a download of its pages. */

import zlib from 'node:zlib';

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { BlobRef } from '../../../database/blobs/format.ts';
import { liveBlobsIn } from '../../../database/blobs/rows.ts';
import { readBlobRef, writeBlobRef } from '../../../database/blobs/use.ts';
import type { Pace } from '../../../database/history/pace.ts';
import type { BaseFile } from '../../../sqlite/pages/base-file.ts';
import type { EncryptedStore } from '../encrypted-store.ts';
import type { Base } from '../manifest.ts';
import { blobListNameOf, type Output } from '../objects.ts';

/** Uploads the list of a base's live blobs, if it has any. Returns the base with it. */
export async function writeBlobList(
  { store, random, compress }: Output,
  base: Base,
  { pages, pace }: { readonly pages: BaseFile; readonly pace: Pace },
): Promise<Base> {
  const list = new ByteWriter();
  for (const ref of liveBlobsIn(pages)) {
    writeBlobRef(list, ref);
    if (pace.isDue) await pace.pause();
  }
  if (list.view().length === 0) return base;
  const name = blobListNameOf(base);
  await store.put(name, Buffer.concat(store.encrypt([await compress(list.view())], name, random)));
  return { ...base, hasBlobs: true };
}

/** Yields the live blobs of a base. @throws {QuorliteError} `corrupt`, `disk` */
export async function* readBlobList(store: EncryptedStore, base: Base): AsyncGenerator<BlobRef> {
  if (base.hasBlobs !== true) return;
  const name = blobListNameOf(base);
  const packed = store.decrypt(await store.get(name), name, name);
  const reader = new ByteReader(zlib.zstdDecompressSync(packed));
  while (reader.left > 0) {
    const ref = readBlobRef(reader);
    if (reader.failed) throw new QuorliteError('corrupt', `the object ${name} is malformed`);
    yield ref;
  }
}
