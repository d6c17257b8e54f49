import { hasCode } from '../../../base/pure/errors.ts';
import { hexadecimal } from '../../../base/pure/prng.ts';
import { isOperational, nullIf } from '../../../base/system/failures.ts';
import { retry } from '../../../base/system/waiting.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import { BlobWriter } from '../../tables/blob-writer.ts';
import type { TenureParts } from '../../tables/group.ts';
import type { MetadataBlobs } from '../../tables/metadata-table.ts';

/** How long a read of damaged content waits for a silent node. All other calls wait behind it. */
const REPAIR_MS = 20_000;

const PAUSES = { pauseMs: 20, pauseMsMax: 500 };

/** Returns a tenure's access to the blobs of its volume. */
export function blobsOfTenure(parts: TenureParts, volume: string): MetadataBlobs {
  const { node, clock, random, signal } = parts;
  // A tenure can begin before its volume has a group, and the node may forget such a volume.
  const blobs = (): VolumeBlobs => node.blobs.ofVolume(volume);
  const when = (error: unknown): boolean => hasCode(error, 'unavailable');
  return {
    writer: new BlobWriter(
      hexadecimal(random, 16),
      (ref) => blobs().has(ref) && !blobs().lost.has(ref.id),
    ),
    read: async (ref, from, into) => {
      const options = { ...PAUSES, clock, signal, when, deadline: clock.now() + REPAIR_MS };
      const reading = retry(options, () => blobs().read(ref, from, into));
      const isRead = (await reading.catch(nullIf(isOperational))) !== null;
      // A call must not fail because its tenure has ended.
      signal.throwIfAborted();
      parts.scope.signal.throwIfAborted();
      return isRead;
    },
  };
}
