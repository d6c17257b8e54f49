/**
 * The account of a node's disk. Only this file reads the free space, so two kinds of work cannot
 * be promised the same bytes. `pure/disk-balance.ts` has the rules.
 *
 * Another program can take any room at any time. So a reservation does not keep a write from
 * failing with `disk-full`, and each writer must survive that.
 */

import {
  type ClaimedRoom,
  type DiskBalance,
  unpromisedBytesOf,
  unwrittenBytesOf,
} from '../pure/disk-balance.ts';
import { QuorliteError } from '../pure/errors.ts';
import type { Disk } from './disk.ts';
import { FREE_BYTES, MARGIN_BYTES } from './free-space.ts';

const MEBIBYTE = 1024 * 1024;

/**
 * Whose room work must leave, besides that of the checkpoints. `accepted` work is in a log already,
 * and leaves no other. A `copy` leaves all reservations. It may be a step of a fork, load or
 * restore, so the room that those have claimed is open to it. `new` work leaves that too.
 */
export type DiskWork = 'accepted' | 'copy' | 'new';

/**
 * The free space that each work leaves. Only `new` work stops at the mark of growth. So a disk that
 * data has filled can still be read and repaired, and takes what the other nodes have accepted.
 */
export const LEFT_BYTES: Readonly<Record<DiskWork, number>> = {
  accepted: FREE_BYTES.writes + MARGIN_BYTES,
  copy: FREE_BYTES.writes + MARGIN_BYTES,
  new: FREE_BYTES.growth,
};

/** Room that is promised to one piece of work, until it is disposed of. It may be renewed then. */
export interface Reservation extends Disposable {
  /** Call it after each write. The free space now shows those bytes, so the promise shrinks. */
  onWritten(bytes: number): void;
  /**
   * Raises the promise to at least `bytes`, and checks that the disk still has room for all of it.
   *
   * @throws {QuorliteError} `disk-full`; the promise then stays as it was
   */
  renew(bytes: number): void;
}

/** Files that a node may delete to make room. */
export interface Discardable {
  /** The least that `makeRoomFor` can free. */
  readonly reclaimableBytes: number;
  /** Begins to delete, as if the disk had `bytes` less. @throws {QuorliteError} `disk` */
  makeRoomFor(bytes: number): void;
}

const accounts = new WeakMap<Disk, DiskAccount>();

/** Returns the account of a disk. Each node has one `Disk`, and so one account. */
export function accountOf(disk: Disk): DiskAccount {
  let account = accounts.get(disk);
  if (account === undefined) {
    account = new DiskAccount(disk);
    accounts.set(disk, account);
  }
  return account;
}

/** Get it from `accountOf`. Whatever measures the disk throws a `QuorliteError` if that fails. */
export class DiskAccount {
  readonly #disk: Disk;
  readonly #debts = new Set<() => number>();
  readonly #reservations = new Set<() => number>();
  readonly #claims = new Set<() => readonly ClaimedRoom[]>();
  readonly #discardables = new Set<Discardable>();
  readonly #excluded = new Set<() => number>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** See `DiskBalance`. */
  get owedBytes(): number {
    return sumOf(this.#debts);
  }

  /** See `DiskBalance`. */
  get reservedBytes(): number {
    return sumOf(this.#reservations);
  }

  /** The length of the files that volumes keep on this machine only, as last counted. */
  get excludedBytes(): number {
    return sumOf(this.#excluded);
  }

  /** Returns what other programs see as free. Use it for figures and for `--keep-free`. */
  freeBytes(path: string): number {
    return this.#disk.freeBytes(path);
  }

  /** Returns the free space that is neither owed nor reserved. It may be negative. */
  unpromisedBytes(path: string): number {
    return unpromisedBytesOf({ ...this.#promises(path), discardableBytes: 0 }, 'new');
  }

  balance(path: string): DiskBalance {
    const all = this.#discardables.values();
    const discardableBytes = all.reduce((sum, one) => sum + one.reclaimableBytes, 0);
    return { ...this.#promises(path), discardableBytes };
  }

  /** Returns the free space that `work` may take, with the mark that it must leave. */
  availableBytes(path: string, work: DiskWork): number {
    const balance = { ...this.#promises(path), discardableBytes: 0 };
    const bytes = unpromisedBytesOf(balance, work === 'accepted' ? 'accepted' : 'new');
    if (work !== 'new') return bytes;
    const claims = [...this.#claims].flatMap((current) => current());
    return bytes - unwrittenBytesOf(claims, bytes);
  }

  /**
   * Promises `bytes` to work such as an upload or a copy. It deletes nothing. Only the step that
   * writes should call it, so that no bytes count twice.
   *
   * @throws {QuorliteError} `disk-full` if that would leave too little for the logs
   */
  reserve(path: string, bytes: number, work: DiskWork = 'new'): Reservation {
    const room = this.begin(path, work);
    room.renew(bytes);
    return room;
  }

  /** Returns an empty reservation, for work that learns its size as it goes. */
  begin(path: string, work: DiskWork): Reservation {
    let leftBytes = 0;
    const promised = (): number => leftBytes;
    const setLeft = (bytes: number): void => {
      leftBytes = bytes;
      if (bytes > 0) this.#reservations.add(promised);
      else this.#reservations.delete(promised);
    };
    return {
      renew: (bytes) => {
        const wantedBytes = Math.max(leftBytes, bytes);
        const ownBytes = work === 'accepted' ? 0 : leftBytes;
        requireBytes(wantedBytes + LEFT_BYTES[work], this.availableBytes(path, work) + ownBytes);
        setLeft(wantedBytes);
      },
      onWritten: (bytes) => setLeft(Math.max(0, leftBytes - bytes)),
      [Symbol.dispose]: () => setLeft(0),
    };
  }

  /**
   * Throws as `reserve` does, but promises nothing. Use it for bytes that are written in the same
   * turn of the event loop, or to refuse early what a later step would fail to reserve.
   */
  requireRoom(path: string, bytes: number, work: DiskWork): void {
    requireBytes(bytes + LEFT_BYTES[work], this.availableBytes(path, work));
  }

  /** Like `requireRoom`, for a deletion, which may pass all marks and take any promised room. */
  requireRoomToDelete(path: string, bytes: number): void {
    requireBytes(bytes, this.freeBytes(path));
  }

  /** Keeps `new` work out of the room of the copies that `current` returns. */
  honor(current: () => readonly ClaimedRoom[]): Disposable {
    return addTo(this.#claims, current);
  }

  /** Counts what `leftBytes` returns as reserved. The caller has found the room itself. */
  promise(leftBytes: () => number): Disposable {
    return addTo(this.#reservations, () => leftBytes());
  }

  /** Counts what `leftBytes` returns as owed. Each measurement calls it, so it must be quick. */
  owe(leftBytes: () => number): Disposable {
    return addTo(this.#debts, () => leftBytes());
  }

  /** Counts what `bytes` returns as excluded files. The free space shows them already. */
  countExcluded(bytes: () => number): Disposable {
    return addTo(this.#excluded, () => bytes());
  }

  /** Adds files that give way. `makeRoomFor` asks them in the order in which they were added. */
  offer(files: Discardable): Disposable {
    return addTo(this.#discardables, files);
  }

  /** Begins to delete what may go. Call it only for `bytes` that this node is about to write. */
  makeRoomFor(bytes: number): void {
    const wantedBytes = bytes + this.owedBytes;
    for (const files of this.#discardables) files.makeRoomFor(wantedBytes);
  }

  #promises(path: string): Omit<DiskBalance, 'discardableBytes'> {
    const { owedBytes, reservedBytes } = this;
    return { freeBytes: this.freeBytes(path), owedBytes, reservedBytes };
  }
}

function addTo<T>(all: Set<T>, one: T): Disposable {
  all.add(one);
  return { [Symbol.dispose]: () => void all.delete(one) };
}

function sumOf(amounts: ReadonlySet<() => number>): number {
  let sum = 0;
  for (const amount of amounts) sum += amount();
  return sum;
}

function requireBytes(neededBytes: number, availableBytes: number): void {
  if (neededBytes <= availableBytes) return;
  const needed = Math.ceil(neededBytes / MEBIBYTE);
  const available = Math.floor(Math.max(0, availableBytes) / MEBIBYTE);
  const text = `${needed} MiB of free disk space is needed, but only ${available} MiB is available`;
  throw new QuorliteError('disk-full', text);
}
