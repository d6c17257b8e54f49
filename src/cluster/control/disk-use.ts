import { accountOf } from '../../base/disk/account.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { DiskUse } from '../../base/pure/node-figures.ts';
import type { DatabaseNode } from '../local/database-node.ts';

/** Says what takes a node's disk, without visiting its files. Null if the disk is sick or fails. */
export function diskUseOf(node: DatabaseNode): DiskUse | null {
  try {
    return measure(node);
  } catch (error) {
    // The node's own watch of the disk reports this.
    if (error instanceof QuorliteError) return null;
    throw error;
  }
}

function measure({ opened, history }: DatabaseNode): DiskUse | null {
  const { disk, disks, storage, missed } = opened;
  if (disks.problem !== null || disks.hangs || disk.totalBytes === undefined) return null;
  const account = accountOf(disk);
  const { path } = storage.directory;
  const freeBytes = account.freeBytes(path);
  const journal = storage.journal.status();
  const journalBytes = journal.bytes + journal.spareBytes;
  const historyBytes = history.bytes + missed.files.bytes;
  return {
    dataBytes: Math.max(0, disk.totalBytes(path) - freeBytes - journalBytes - historyBytes),
    journalBytes,
    historyBytes,
    freeBytes,
    reservedBytes: account.owedBytes + account.reservedBytes,
    excludedBytes: account.excludedBytes,
  };
}
