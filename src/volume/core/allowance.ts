import { neededBytesOf } from './commit-room.ts';
import { FileError, type Inode } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import type { OpenFiles } from './open-files.ts';
import type { VolumePorts } from './ports.ts';
import {
  ask,
  type Answers,
  type CommitRoom,
  PIECE_BYTES,
  type RoomUse,
  type RoomWish,
  type Steps,
} from './protocol.ts';

/** An answer is used for this long, because other programs fill the disks too. */
const VALID_NS = 250_000_000n;

/** No call within a save may wait, so its answer lasts for as long as the store holds a save. */
const VALID_IN_SAVE_NS = VALID_NS + 2_000_000_000n;

/** An answer is used for this part of its room, because other volumes get the same answer. */
const SHARE = 1 / 8;

/** These uses would add to a backlog of the scratch files. */
const SCRATCH_USES: ReadonlySet<RoomUse> = new Set(['sqliteFiles', 'rewrites', 'local']);

/**
 * The disk space that calls may take. The store cannot refuse a message, so a call must get its
 * room before it changes anything. Only a new answer of the store refuses a call, or a backlog of
 * the scratch files, which shows that the disk is full whatever it reports.
 */
export class Allowance {
  readonly #nowNs: () => bigint;
  readonly #scratch: VolumePorts['scratch'];
  readonly #files: OpenFiles;
  #known: { readonly room: Answers['room']; readonly atNs: bigint } | null = null;
  #takenBytes = 0;

  constructor({ nowNs, scratch }: VolumePorts, files: OpenFiles) {
    this.#scratch = scratch;
    this.#files = files;
    this.#nowNs = nowNs;
  }

  /**
   * Takes the bytes of `wish`, if its commit would fit as well.
   *
   * @throws {FileError} `ENOSPC`, after a call of `onRefused`
   */
  takeBefore(wish: RoomWish, onRefused: (() => void) | null): Steps {
    if (!this.#isKnownToFit(wish) || this.#hasBacklog(wish)) return this.#askFor(wish, onRefused);
    this.#takenBytes += wish.bytes;
    return NO_STEPS;
  }

  /** @throws {FileError} `ENOSPC` */
  take(use: RoomUse, bytes: number): Steps {
    return this.takeBefore({ use, bytes, commit: null }, null);
  }

  /** For work that can be left out: no history gives way for it, and no refusal is reported. */
  *takeIfSpare(use: RoomUse, bytes: number): Steps<boolean> {
    const isKnown = this.#isKnownToFit({ use, bytes, commit: null });
    const question = { kind: 'room', use, bytes: 0, commit: null } as const;
    const fits = (isKnown && this.#isKnownToBeFree(bytes)) || bytes <= (yield* ask(question))[use];
    if (fits) this.#takenBytes += bytes;
    return fits;
  }

  /** Has this machine free the room of an admitted commit, before the mount's copy takes it. */
  *clearFor({ mountBytes, eachNodeBytes }: Omit<CommitRoom, 'commitBytes'>): Steps {
    const bytes = mountBytes + eachNodeBytes;
    if (mountBytes <= PIECE_BYTES || this.#isKnownToBeFree(bytes)) return;
    yield* this.#renew({ use: 'changes', bytes, commit: null });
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

  *#askFor(wish: RoomWish, onRefused: (() => void) | null): Steps {
    const room = yield* this.#renew(wish);
    if (neededBytesOf(wish, room) > room[wish.use] || this.#hasBacklog(wish)) {
      onRefused?.();
      throw new FileError('ENOSPC');
    }
    this.#takenBytes += wish.bytes;
  }

  *#askForQuota(bytes: number): Steps {
    yield* this.#renew({ use: 'changes', bytes: 0, commit: null });
    if (!this.#isWithinQuota(bytes)) throw new FileError('ENOSPC');
  }

  #hasBacklog({ use }: RoomWish): boolean {
    return !this.#scratch.writeBacklog() && SCRATCH_USES.has(use);
  }

  /** The databases have grown by no more than was taken since the last answer. */
  #isWithinQuota(bytes: number): boolean {
    return bytes + this.#takenBytes <= (this.#known?.room.quotaBytes ?? Infinity);
  }

  *#renew(wish: RoomWish): Steps<Answers['room']> {
    const room = yield* ask({ kind: 'room', ...wish });
    this.#known = { room, atNs: this.#nowNs() };
    this.#takenBytes = 0;
    return room;
  }

  /** The room for `changes` is on this machine, and never counts what may be discarded. */
  #isKnownToBeFree(bytes: number): boolean {
    return this.#known !== null && this.#takenBytes + bytes <= this.#known.room.changes;
  }

  #isKnownToFit(wish: RoomWish): boolean {
    if (this.#known === null) return false;
    const { use } = wish;
    const ageNs = this.#nowNs() - this.#known.atNs;
    const { room } = this.#known;
    // The node makes room only when it is asked, so an answer ends before the free space does.
    const freeBytes = use === 'deletions' ? room[use] : Math.min(room[use], room.changes);
    const validNs = this.#files.isRewriting ? VALID_IN_SAVE_NS : VALID_NS;
    const isValid = ageNs >= 0 && ageNs < validNs && this.#takenBytes <= freeBytes * SHARE;
    return isValid && this.#takenBytes + neededBytesOf(wish, room) <= room[use];
  }
}
