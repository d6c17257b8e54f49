import type { VolumeBlobs } from '../../database/blobs/volume-blobs.ts';
import { type Extent, PIECE_BYTES } from '../core/protocol.ts';

/** The blobs of a volume, on a node or in an archive. */
export type BlobReader = Pick<VolumeBlobs, 'read'>;

/** Yields the bytes of an extent in pieces, with their places in the file. @throws as `read` */
export async function* contentsOf(
  extent: Extent,
  blobs: BlobReader,
): AsyncGenerator<{ readonly start: number; readonly bytes: Uint8Array }> {
  for (let { start } = extent; start < extent.stop; start += PIECE_BYTES) {
    const bytes = Buffer.allocUnsafe(Math.min(PIECE_BYTES, extent.stop - start));
    await blobs.read(extent.ref, extent.offset + start - extent.start, bytes);
    yield { start, bytes };
  }
}
