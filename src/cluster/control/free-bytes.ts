import { accountOf } from '../../base/disk/account.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Parts } from './parts.ts';

/** Returns the free space of this node after its next checkpoints. @throws {QuorliteError} */
export function freeBytesOf({ node }: Parts): number {
  const { disk, disks, space, storage, handoff } = node.opened;
  if (space.low) return 0;
  const free = disks.hangs ? space.freeBytes : accountOf(disk).freeBytes(storage.directory.path);
  // What a witness keeps for another node never makes a volume refuse a write.
  if (handoff !== undefined) return free + handoff.reclaimableBytes;
  return growthsOf(node).reduce((left, { bytes }) => left - Math.max(0, bytes), free);
}

/** Returns by how much the next checkpoint changes the file of each database in memory. */
export function growthsOf({ machines }: Parts['node']): { group: GroupId; bytes: number }[] {
  return [...machines].flatMap(([group, { bytes, recorder }]) =>
    recorder === null ? [] : { group, bytes: bytes - recorder.main.pageCount * PAGE_BYTES },
  );
}
