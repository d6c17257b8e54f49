import { accountOf, type DiskAccount } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { PartialSnapshot } from './partial-snapshot.ts';
import type { SnapshotOffer } from './snapshot-file.ts';

/** A sender may never come back, so its transfer keeps its room only for so long. */
export const SILENCE_MS = 30_000;

/** A transfer looks at the disk again after this many bytes. */
const CHECK_EVERY_BYTES = 8 * 1024 * 1024;

/** A snapshot's file is a little larger than its state. This factor covers the difference. */
const FILE_FACTOR = 1.25;

/** Returns the largest state of which a node with a full disk requests a snapshot. */
export function smallerCopyBytesMax(stateBytes: number): number {
  return Math.floor(stateBytes / 2);
}

/**
 * Whether a snapshot may be the way out of a full disk, and so needs only its own size. It brings
 * the deletions that the log has behind writes which do not fit.
 */
export function isShrinking(snapshotBytes: number, stateBytes: number): boolean {
  return snapshotBytes <= FILE_FACTOR * smallerCopyBytesMax(stateBytes);
}

interface Transfer {
  readonly partial: PartialSnapshot;
  readonly checkedOffset: number;
  heardAt: number;
}

/** Keeps room for the rest of each snapshot that is arriving. A group receives one at a time. */
export class TransferRoom implements Disposable {
  readonly #account: DiskAccount;
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #transfers = new Map<GroupId, Transfer>();
  readonly #promise: Disposable;

  constructor(place: { readonly disk: Disk; readonly clock: Clock; readonly directory: string }) {
    this.#account = accountOf(place.disk);
    this.#clock = place.clock;
    this.#directory = place.directory;
    this.#promise = this.#account.promise(() => this.#missingBytes());
  }

  /** Ends the room of the group's earlier transfer. @throws {QuorliteError} `disk-full` */
  require({ group, size }: Pick<SnapshotOffer, 'group' | 'size'>, shrinks: boolean): void {
    this.#transfers.delete(group);
    if (shrinks) this.#account.requireRoomToDelete(this.#directory, size);
    else this.#account.requireRoom(this.#directory, size, 'copy');
  }

  /** Call it before each chunk. Returns `partial`. @throws {QuorliteError} `disk-full` */
  keep(partial: PartialSnapshot, shrinks: boolean): PartialSnapshot {
    const { group } = partial.offer;
    const known = this.#transfers.get(group);
    const heardAt = this.#clock.now();
    const isKept = known?.partial === partial && this.#isRunning(known);
    if (isKept && partial.offset < known.checkedOffset + CHECK_EVERY_BYTES) known.heardAt = heardAt;
    else if (partial.missingBytes > 0) {
      this.require({ group, size: partial.missingBytes }, shrinks);
      this.#transfers.set(group, { partial, checkedOffset: partial.offset, heardAt });
    }
    return partial;
  }

  [Symbol.dispose](): void {
    this.#promise[Symbol.dispose]();
  }

  #missingBytes(): number {
    let bytes = 0;
    for (const [group, transfer] of this.#transfers) {
      if (this.#isRunning(transfer)) bytes += transfer.partial.missingBytes;
      else this.#transfers.delete(group);
    }
    return bytes;
  }

  #isRunning({ partial, heardAt }: Transfer): boolean {
    return partial.missingBytes > 0 && this.#clock.now() < heardAt + SILENCE_MS;
  }
}
