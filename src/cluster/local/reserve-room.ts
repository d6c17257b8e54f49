import { accountOf, type DiskWork, LEFT_BYTES, type Reservation } from '../../base/disk/account.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';

/**
 * Like `DiskAccount.reserve`, but what the node keeps for absent members gives way, if the work
 * then fits. History does not, because the work may yet fail.
 *
 * @throws {QuorliteError} `disk-full`
 */
export function reserveRoom(
  { disk, storage, missed }: Pick<OpenedNode, 'disk' | 'storage' | 'missed'>,
  bytes: number,
  work: DiskWork,
): Reservation {
  const account = accountOf(disk);
  const path = storage.directory.snapshotsPath;
  const usableBytes = account.availableBytes(path, work) + missed.reclaimableBytes;
  if (usableBytes - bytes >= LEFT_BYTES[work]) missed.makeRoomFor(bytes);
  return account.reserve(path, bytes, work);
}

/** Refuses a copy early. The step that writes it reserves its room. @throws as `reserveRoom` */
export function requireRoomForCopy(node: Parameters<typeof reserveRoom>[0], bytes: number): void {
  reserveRoom(node, bytes, 'copy')[Symbol.dispose]();
}
