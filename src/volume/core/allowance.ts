import { FileError, type Inode } from './inode.ts';
import type { OpenFiles } from './open-files.ts';
import { ask, type Answers, type RoomUse, type Steps } from './protocol.ts';

/** An answer is used for this long, because other programs fill the disks too. */
const VALID_NS = 250_000_000n;

/** No call within a save may wait, so its answer lasts for as long as the store holds a save. */
const VALID_IN_SAVE_NS = VALID_NS + 2_000_000_000n;

/** An answer is used for this part of its room, because other volumes get the same answer. */
const SHARE = 1 / 8;

/**
 * The disk space that calls may take. The store cannot refuse a message, so a call must get its
 * room before it changes anything. Only a new answer of the store refuses a call.
 */
export class Allowance {
  readonly #nowNs: () => bigint;
  readonly #files: OpenFiles;
  #known: { readonly room: Answers['room']; readonly atNs: bigint } | null = null;
  #takenBytes = 0;

  constructor(nowNs: () => bigint, files: OpenFiles) {
    this.#files = files;
    this.#nowNs = nowNs;
  }

  /** Takes `bytes`, if `laterBytes` would fit as well. Returns whether it has. */
  *tryTake(
    use: RoomUse,
    { bytes, laterBytes }: Record<'bytes' | 'laterBytes', number>,
  ): Steps<boolean> {
    const needed = bytes + laterBytes;
    if (!this.#isKnownToFit(use, needed)) {
      const room = yield* this.#renew(use, needed);
      if (needed > room[use]) return false;
    }
    this.#takenBytes += bytes;
    return true;
  }

  /** @throws {FileError} `ENOSPC` */
  *take(use: RoomUse, bytes: number): Steps {
    if (!(yield* this.tryTake(use, { bytes, laterBytes: 0 }))) throw new FileError('ENOSPC');
  }

  /** For work that can be left out: no history gives way for it, and no refusal is logged. */
  *takeIfSpare(use: RoomUse, bytes: number): Steps<boolean> {
    const fits =
      this.#isKnownToFit(use, bytes) || bytes <= (yield* ask({ kind: 'room', use, bytes: 0 }))[use];
    if (fits) this.#takenBytes += bytes;
    return fits;
  }

  /** For a change of an inode that adds nothing. @throws {FileError} `ENOSPC` */
  *takeChange({ home }: Inode): Steps {
    if (home === 'store') yield* this.take('changes', 1);
  }

  /** For removing a name, or shortening a file. @throws {FileError} `ENOSPC` */
  *takeDeletion({ home }: Inode): Steps {
    if (home === 'store') yield* this.take('deletions', 1);
  }

  /**
   * Whether the volume's size limit leaves `bytes` beside its committed databases. Call it after
   * taking room, which keeps the answer recent.
   */
  *isWithinQuota(bytes: number): Steps<boolean> {
    // The databases have grown by no more than was taken since.
    const fits = (): boolean =>
      bytes + this.#takenBytes <= (this.#known?.room.quotaBytes ?? Infinity);
    if (!fits()) yield* this.#renew('changes', 0);
    return fits();
  }

  *#renew(use: RoomUse, bytes: number): Steps<Answers['room']> {
    const room = yield* ask({ kind: 'room', use, bytes });
    this.#known = { room, atNs: this.#nowNs() };
    this.#takenBytes = 0;
    return room;
  }

  #isKnownToFit(use: RoomUse, bytes: number): boolean {
    if (this.#known === null) return false;
    const ageNs = this.#nowNs() - this.#known.atNs;
    const room = this.#known.room[use];
    const validNs = this.#files.isRewriting ? VALID_IN_SAVE_NS : VALID_NS;
    const isValid = ageNs >= 0 && ageNs < validNs && this.#takenBytes <= room * SHARE;
    return isValid && this.#takenBytes + bytes <= room;
  }
}
