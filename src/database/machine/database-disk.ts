import type { DiskAccount } from '../../base/disk/account.ts';
import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { verdictOn } from '../../base/pure/disk-balance.ts';
import type { DatabaseDisk } from './page-room.ts';

/** Returns the account as the database in `directory` uses it. */
export function databaseDiskOf(account: DiskAccount, directory: string): DatabaseDisk {
  const leftBytes = (): number => account.freeBytes(directory) - account.owedBytes;
  return {
    leftBytes: () => {
      const bytes = leftBytes();
      if (bytes >= FREE_BYTES.growth) return bytes;
      // The free space does not show what checkpoints are about to write.
      account.makeRoomFor(0);
      return leftBytes();
    },
    freeBytes: () => account.freeBytes(directory),
    lackOf: (bytes) => {
      // A snapshot that is on its way keeps its room.
      const request = { work: 'new', bytes, markBytes: 0 } as const;
      const verdict = verdictOn(request, account.balance(directory));
      if (verdict.kind === 'fits after discarding') account.makeRoomFor(bytes);
      return verdict.kind === 'fits' ? 0 : verdict.lackingBytes;
    },
  };
}
