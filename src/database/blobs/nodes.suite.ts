import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { type BlobParts, VolumeBlobs } from './volume-blobs.ts';

/** One node's blobs of a volume, on a disk in memory. */
export interface BlobNode {
  readonly disk: MemoryDisk;
  readonly blobs: VolumeBlobs;
  isDown: boolean;
  sentBytes: number;
  readonly failedSyncs: Error[];
}

/** Returns three nodes that answer each other directly. */
export function makeBlobNodes(
  archive: BlobParts['archive'] = null,
): Record<'a' | 'b' | 'c', BlobNode> {
  const read: BlobParts['peers']['read'] = (name, { id, ...span }) => {
    const node = nodes[name as keyof typeof nodes];
    if (node.isDown) return Promise.resolve(null);
    const answer = node.blobs.answer(id, span);
    node.sentBytes += answer.stored.length;
    return Promise.resolve(answer);
  };
  const make = (...others: string[]): BlobNode => {
    const disk = new MemoryDisk();
    const failedSyncs: Error[] = [];
    const parts: BlobParts = {
      disk,
      scope: new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger }),
      dataPath: '/data',
      peers: { read },
      others: () => others,
      onSyncFailed: (error) => void failedSyncs.push(error),
      archive,
      onLost: () => {},
      onSyncSlow: () => {},
    };
    return { disk, blobs: new VolumeBlobs(parts, 'key'), isDown: false, sentBytes: 0, failedSyncs };
  };
  const nodes = { a: make('b', 'c'), b: make('a', 'c'), c: make('a', 'b') };
  return nodes;
}
