/** How much space a node's history takes and can give back, and what fits beside it. */

import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { BlobAccount } from './blob-account.ts';
import {
  blobBytesOf,
  bytesOf,
  excessOf,
  type Holding,
  lackOfRoom,
  type Payers,
  pinnedBytesOf,
  reservedBytesOf,
  type Space,
  type Undo,
  unreservedBytesOf,
  worthDeleting,
} from './budget.ts';
import type { CopyClaims, CopyLimits, CopySpace } from './copy-claims.ts';
import type { FreeLine } from './free-line.ts';
import type { HistoryFolder } from './history-folder.ts';
import type { KeepingOf } from './keeping.ts';
import { type ForkedPast, pastFloorOf } from './past-floor.ts';

/** What `HistorySpace` reads. `HistoryStoreOptions` describes the first four. */
export interface HistorySpaceParts {
  readonly disk: Disk;
  readonly path: string;
  readonly bytesMax: number | null;
  readonly temporaryPath: string | null;
  readonly folder: Pick<HistoryFolder, 'all' | 'sizeOf'>;
  readonly blobs: Pick<BlobAccount, 'releasedBytes'>;
  readonly claims: Pick<CopyClaims, 'bytes'>;
  readonly line: Pick<FreeLine, 'bytes' | 'spoolBytes'>;
  readonly payers: Payers;
  readonly keepingOf: KeepingOf;
}

/** Measures, and deletes nothing. Its methods throw a `QuorliteError` if the disk fails. */
export class HistorySpace {
  readonly #parts: HistorySpaceParts;

  constructor(parts: HistorySpaceParts) {
    this.#parts = parts;
  }

  /** The disk space in use. Just after a start, it lacks the files that were not read yet. */
  get bytes(): number {
    const { folder } = this.#parts;
    return folder.all.reduce(
      (sum, kept) => sum + bytesOf(kept) + blobBytesOf(kept) + pinnedBytesOf(kept),
      0,
    );
  }

  /** How much would be deleted before a volume refuses a write. */
  get reclaimableBytes(): number {
    const { blobs, folder, payers } = this.#parts;
    let bytes = blobs.releasedBytes;
    for (const kept of worthDeleting(folder.all, payers)) {
      const stays = kept.undo !== null && payers.volumeOf(kept.group) === undefined;
      bytes += bytesOf(kept) + blobBytesOf(kept) - (stays ? reservedBytesOf(kept) : 0);
    }
    return bytes;
  }

  /** Describes the disk for a copy. */
  forCopy(diskBytes: number, { past }: CopyLimits): CopySpace {
    const { blobs, disk } = this.#parts;
    const freeBytes = diskBytes + this.#temporaryBytes() + blobs.releasedBytes;
    const pastFloorBytes = (): number => (past ? this.#pastFloorOf(past, freeBytes) : 0);
    const { reservedBytes } = accountOf(disk);
    return { freeBytes, reservedBytes, pastFloorBytes };
  }

  /** Whether the line leaves the undos alone, with `bytes` more. */
  fitsAboveLine(bytes: number): boolean {
    const { disk, path, line, blobs, folder } = this.#parts;
    if (line.bytes === 0) return true;
    // A copy's source may lie here already, as a temporary file.
    const freeBytes =
      accountOf(disk).freeBytes(path) + this.#temporaryBytes() + blobs.releasedBytes;
    const looseBytes = unreservedBytesOf(folder.all) - line.spoolBytes;
    return freeBytes + Math.max(0, looseBytes) - bytes >= line.bytes;
  }

  /** Whether another node's last state of a group fits. Only an undo displaces other history. */
  fitsEnd(group: GroupId, { bytes, undo }: { bytes: number; undo: Undo | null }): boolean {
    const { folder, line } = this.#parts;
    const others = folder.all.filter((one) => one.group !== group);
    const wanted = { group, files: [], retiredBytes: bytes, undo, blobs: () => null };
    if (!this.fitsAboveLine(bytes)) return false;
    const space = this.measure();
    if (undo !== null) return lackOfRoom(wanted, others, space) === null;
    const urgentBytes = FREE_BYTES.writes - space.freeBytes;
    const demand = { lackingBytes: line.bytes - space.freeBytes, spoolBytes: 0, urgentBytes };
    return excessOf(others, space, demand).bytes + bytes <= 0;
  }

  /** Says why a group's undo does not fit, or returns null. That of a load replaces others. */
  lackForUndo(wanted: Holding & { readonly undo: Undo }): string | null {
    const { payers, folder } = this.#parts;
    const { group, undo } = wanted;
    if (undo.bytes === 0) return null;
    const lineage = payers.lineageOf(group);
    const isReplaced = (one: Holding): boolean =>
      undo.kind === 'load' && one.undo?.kind === 'load' && payers.lineageOf(one.group) === lineage;
    const others = folder.all.filter((one) => one.group !== group && !isReplaced(one));
    return lackOfRoom(wanted, others, this.measure());
  }

  measure(): Space {
    const { disk, path, bytesMax, line, blobs } = this.#parts;
    const freeBytes = accountOf(disk).freeBytes(path);
    const isShort = freeBytes < Math.max(FREE_BYTES.history, line.bytes);
    const temporaryBytes = isShort ? this.#temporaryBytes() : 0;
    return { bytesMax, freeBytes, temporaryBytes: temporaryBytes + blobs.releasedBytes };
  }

  #temporaryBytes(): number {
    const { disk, temporaryPath, folder } = this.#parts;
    return (temporaryPath === null ? [] : disk.list(temporaryPath))
      .filter((name) => name.includes('.tmp'))
      .reduce((sum, name) => sum + folder.sizeOf(`${temporaryPath}/${name}`), 0);
  }

  #pastFloorOf(past: ForkedPast, freeBytes: number): number {
    const { folder, payers, keepingOf, claims } = this.#parts;
    const { all } = folder;
    const looseBytes = all.reduce((left, kept) => left - reservedBytesOf(kept), this.bytes);
    return pastFloorOf(past, {
      ...payers,
      all,
      endedMsOf: (group) => keepingOf(group)?.endedMs ?? null,
      capacityBytes: freeBytes + looseBytes + claims.bytes,
    });
  }
}
