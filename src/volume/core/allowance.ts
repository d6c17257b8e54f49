import { FileError, type Inode } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import type { OpenFiles } from './open-files.ts';
import { ask, type Answers, type RoomUse, type Steps } from './protocol.ts';

/** An answer is used for this long, because other programs fill the disks too. */
const VALID_NS = 250_000_000n;

/** No call within a save may wait, so its answer lasts for as long as the store holds a save. */
const VALID_IN_SAVE_NS = VALID_NS + 2_000_000_000n;

/** An answer is used for this part of its room, because other volumes get the same answer. */
const SHARE = 1 / 8;

/** The room for a call, and for what must follow it. */
export interface RoomNeed {
  readonly bytes: number;
  readonly laterBytes: number;
  readonly onRefused: (() => void) | null;
}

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

  /**
   * Takes `bytes`, if `laterBytes` would fit as well.
   *
   * @throws {FileError} `ENOSPC`, after a call of `onRefused`
   */
  takeBefore(use: RoomUse, need: RoomNeed): Steps {
    if (!this.#isKnownToFit(use, need.bytes + need.laterBytes)) return this.#askFor(use, need);
    this.#takenBytes += need.bytes;
    return NO_STEPS;
  }

  /** @throws {FileError} `ENOSPC` */
  take(use: RoomUse, bytes: number): Steps {
    return this.takeBefore(use, { bytes, laterBytes: 0, onRefused: null });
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
   * Checks that the volume's size limit leaves `bytes` beside its committed databases. Call it
   * after taking room, which keeps the answer recent.
   *
   * @throws {FileError} `ENOSPC`
   */
  checkQuota(bytes: number): Steps {
    return this.#isWithinQuota(bytes) ? NO_STEPS : this.#askForQuota(bytes);
  }

  *#askFor(use: RoomUse, { bytes, laterBytes, onRefused }: RoomNeed): Steps {
    const room = yield* this.#renew(use, bytes + laterBytes);
    if (bytes + laterBytes > room[use]) {
      onRefused?.();
      throw new FileError('ENOSPC');
    }
    this.#takenBytes += bytes;
  }

  *#askForQuota(bytes: number): Steps {
    yield* this.#renew('changes', 0);
    if (!this.#isWithinQuota(bytes)) throw new FileError('ENOSPC');
  }

  /** The databases have grown by no more than was taken since the last answer. */
  #isWithinQuota(bytes: number): boolean {
    return bytes + this.#takenBytes <= (this.#known?.room.quotaBytes ?? Infinity);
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
