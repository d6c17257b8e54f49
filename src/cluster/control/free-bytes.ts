import { accountOf } from '../../base/disk/account.ts';
import type { Parts } from './parts.ts';

/** Returns the free space of this node after its next checkpoints. @throws {QuorliteError} */
export function freeBytesOf({ node }: Parts): number {
  const { disk, disks, space, storage, handoff } = node.opened;
  if (space.low) return 0;
  const account = accountOf(disk);
  const free = disks.hangs ? space.freeBytes : account.freeBytes(storage.directory.path);
  // What a witness keeps for another node never makes a volume refuse a write.
  if (handoff !== undefined) return free + handoff.reclaimableBytes;
  const grownBytes = node.machines.values().reduce((sum, one) => sum + one.growthBytes, 0);
  return free - Math.max(grownBytes, account.owedBytes);
}
