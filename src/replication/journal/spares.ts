import { dirname } from 'node:path';

import { accountOf } from '../../base/disk/account.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { isOutOfFiles } from '../../base/disk/out-of-files.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import { roundUp } from './frame.ts';
import {
  createSegment,
  encodeSegmentHeader,
  type Identity,
  type OpenSegment,
  SEGMENT_BYTES_UNIT,
  type SegmentPlan,
  segmentName,
  writeZeros,
} from './segment.ts';

/** Delay before retrying when there is no disk space or file descriptor for a spare segment. */
const RETRY_MS = 1000;

/** Long enough for a checkpoint, and for the deletion of the files that it releases. */
const LENT_MS = 5000;

/** The size of a segment while the journal is almost empty. */
export const SMALL_SEGMENT_BYTES = 1_048_576;

/** The size otherwise, until the journal has filled a segment. Each start writes one. */
export const STARTING_SEGMENT_BYTES = 4_194_304;

/** A short segment has this much room for the elections after a start. */
const SHORT_SEGMENT_ROOM_BYTES = 32_768;

/** Afterwards, a new segment has this part of what the journal has filled since its start. */
const GROWTH_SHARE = 1 / 8;

/** After a batch larger than a segment, this part of one is left for votes and snapshots. */
const RESERVE_SHARE = 1 / 8;

/** With less free space, the disk may soon be full, so the spares have their full size. */
const AMPLE_BYTES = 1024 * 1024 * 1024;

/** Options of the pool of spare segments. */
export interface SparesOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  readonly segmentBytes: number;
  /** The size of new segments until `grow` is called. */
  readonly startingBytes: number;
  /** Number of spare segments to keep ready. */
  readonly count: number;
  /** Called on any disk error other than a full disk or too many open files. */
  readonly onFatal: (error: QuorliteError) => void;
  /**
   * Called with true when the disk is too full to create a spare segment, and with false when space
   * is available again.
   */
  readonly onSpace: (low: boolean) => void;
}

/** Work that needs the space of a spare segment, and frees `freedBytes` when it ends. */
export interface Loan {
  readonly neededBytes: number;
  readonly freedBytes: number;
}

/** A spare segment that is being created. */
interface Making {
  readonly seq: number;
  readonly temporary: string;
  readonly file: DiskFile;
  readonly bytes: number;
  readonly salt: number;
  /** Set when creation is cancelled. Pending callbacks then only clean up. */
  cancelled: boolean;
}

/**
 * A pool of empty journal files (segments) that are created in advance, so that the journal can
 * switch to a new file quickly. Each file is filled with zeros and synced in the background. A full
 * disk is therefore noticed before a journal write needs the space.
 */
export class Spares {
  readonly #options: SparesOptions;
  #identity: Identity;
  readonly #ready: OpenSegment[] = [];
  #making: Making | null = null;
  #nextSeq: number;
  #attempts = 0;
  /** The size of the segments that have become full since the start. */
  #filledBytes = 0;
  #low = false;
  /** Whether `take` has found no room. The next call needs all that there is. */
  #isStarved = false;
  /** Whether overwrites have needed the room of a spare. A new one then leaves them as much. */
  #hasYielded = false;
  #retry: Timer | null = null;
  #stopped = false;

  /** `nextSeq` is the number of the first segment that `take` will return. */
  constructor(options: SparesOptions, identity: Identity, nextSeq: number) {
    this.#options = options;
    this.#identity = identity;
    this.#nextSeq = nextSeq;
  }

  /** The number of spare segments that are ready for use. */
  get ready(): number {
    return this.#ready.length;
  }

  /** The size of those segments. */
  get bytes(): number {
    return this.#ready.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Whether a spare segment is missing, because its creation has failed or its space is lent. */
  get low(): boolean {
    return this.#low || this.#retry !== null;
  }

  /** Sets the cluster and node identifiers that are written to the header of each new segment. */
  setIdentity(identity: Identity): void {
    this.#identity = identity;
  }

  /** Notes that a segment of this size is full. Further ones grow toward their full size. */
  grow(filledBytes: number): void {
    this.#filledBytes += filledBytes;
  }

  /** Adds an empty segment found at startup to the pool. Add segments in ascending order. */
  adopt(segment: OpenSegment): void {
    this.#ready.push(segment);
  }

  /**
   * Returns the next segment, which has at least `bytesMin` bytes. If no spare segment is ready or
   * large enough, creates one synchronously.
   *
   * @throws {QuorliteError} `disk-full` or `disk`
   */
  take(bytesMin: number): OpenSegment {
    const { disk, clock } = this.#options;
    const seq = this.#nextSeq;
    const spare = this.#ready[0];
    if (spare !== undefined && spare.bytes >= bytesMin) {
      this.#ready.shift();
      this.#nextSeq++;
      return spare;
    }
    // No spare file is suitable, so create segment number `seq` now. Delete the spare files first,
    // because they have already taken the file names for `seq` and the following numbers.
    this.discard();
    const bytes = this.#bytesFor(bytesMin);
    try {
      const segment = createSegment(disk, this.#plan(seq, bytes, clock.calendar()));
      this.#nextSeq++;
      this.#isStarved = false;
      return segment;
    } catch (error) {
      this.#isStarved = hasCode(error, 'disk-full');
      if (this.#isStarved) this.#setLow(true);
      throw error;
    }
  }

  /** Like `take`. If the disk has no room for a whole segment, a start takes a short one. */
  takeAtStart(bytesMin: number): OpenSegment {
    const { disk, clock } = this.#options;
    try {
      return this.take(bytesMin);
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error;
    }
    const bytes = roundUp(bytesMin + SHORT_SEGMENT_ROOM_BYTES, SEGMENT_BYTES_UNIT);
    const segment = createSegment(disk, this.#plan(this.#nextSeq, bytes, clock.calendar()));
    this.#nextSeq++;
    this.#isStarved = false;
    return segment;
  }

  /** Whether the journal waits for a segment that `take` could not create. */
  get isStarved(): boolean {
    return this.#isStarved;
  }

  /** Whether `take` should find room for a segment that no spare can replace. */
  canCreate(bytesMin: number): boolean {
    const { disk, directory } = this.#options;
    const bytes = this.#bytesFor(bytesMin) - this.bytes;
    return accountOf(disk).freeBytes(directory) >= bytes && this.#leavesRoomOfCheckpoints(bytes);
  }

  /** The spares that are ready for use. */
  get segments(): readonly OpenSegment[] {
    return this.#ready;
  }

  /** Deletes all spares. @throws {QuorliteError} `disk` */
  discard(): void {
    const { disk, directory } = this.#options;
    for (const { seq, file } of this.#ready.splice(0)) {
      const path = `${directory}/${segmentName(seq)}`;
      file.close();
      if (disk.exists(path)) disk.remove(path);
    }
    this.#cancel();
  }

  /** Creates spare segment files in the background until `count` of them are ready. */
  refill(): void {
    const { count, clock } = this.#options;
    if (this.#stopped || this.#making !== null || this.#retry !== null) return;
    if (this.#ready.length < count) clock.defer(() => this.#begin());
  }

  /**
   * Gives the disk the space of one spare segment for some seconds, if that is enough for the work.
   * The last spare goes only to work that frees more than it takes.
   */
  lend({ neededBytes, freedBytes }: Loan): void {
    const { disk, directory } = this.#options;
    const spare = this.#ready.at(-1);
    if (spare === undefined || spare.bytes < neededBytes || this.#making !== null) return;
    const { seq, file, bytes } = spare;
    const isLast = this.#ready.length === 1 || this.#retry !== null;
    if (isLast && freedBytes < bytes) return;
    this.#ready.pop();
    try {
      file.close();
      disk.remove(`${directory}/${segmentName(seq)}`);
      this.#refillAfter(LENT_MS);
    } catch (error) {
      this.#failed(error);
    }
  }

  /**
   * Frees a spare for a write that the disk has refused. The last one stays for the next start,
   * unless no write has got one yet: the elections after a start need room too.
   */
  yieldToOverwrites(): void {
    const count = this.#ready.length;
    this.lend({ neededBytes: 0, freedBytes: this.#hasYielded ? 0 : Infinity });
    this.#hasYielded ||= this.#ready.length < count;
  }

  /** Stops creating spare segments and closes their files. Never throws. */
  stop(): void {
    this.#stopped = true;
    this.#retry?.cancel();
    this.#retry = null;
    if (this.#making !== null) {
      // Leave the unfinished file for the next start to delete, because the disk may be failing.
      this.#making.cancelled = true;
      this.#making.file.close();
      this.#making = null;
    }
    for (const { file } of this.#ready.splice(0)) file.close();
  }

  #begin(): void {
    const { disk, directory, count, clock } = this.#options;
    if (this.#stopped || this.#making !== null || this.#ready.length >= count) return;
    if (this.#isStarved) return;
    const seq = this.#nextSeq + this.#ready.length;
    const temporary = `${directory}/${segmentName(seq)}.${this.#attempts++}.tmp`;
    try {
      const bytes = this.#segmentBytes();
      if (!this.#leavesRoomOfCheckpoints(bytes))
        throw new QuorliteError('disk-full', 'Checkpoints need the space of another segment');
      if (this.#hasYielded && accountOf(disk).freeBytes(directory) < 2 * bytes)
        throw new QuorliteError('disk-full', 'Overwrites need the space of another segment');
      const { block, salt } = encodeSegmentHeader(this.#plan(seq, bytes, clock.calendar()));
      const file = disk.open(temporary, 'create');
      this.#making = { seq, temporary, file, bytes, salt, cancelled: false };
      file.write(block, 0);
      this.#fill(this.#making, block.length);
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Only checkpoints free the journal, so it must not take their room. */
  #leavesRoomOfCheckpoints(bytes: number): boolean {
    const account = accountOf(this.#options.disk);
    const { owedBytes } = account;
    // The journal may have a file system of its own, which owes nothing.
    const dataPath = dirname(this.#options.directory);
    if (owedBytes === 0 || account.freeBytes(dataPath) - owedBytes >= bytes) return true;
    account.makeRoomFor(bytes);
    return false;
  }

  // Fills the new file with zeros. Each event loop turn writes one chunk, in about 0.3 ms.
  #fill(making: Making, at: number): void {
    if (making.cancelled) return;
    const { clock } = this.#options;
    try {
      const next = at + writeZeros(making.file, at, making.bytes);
      if (next < making.bytes) clock.defer(() => this.#fill(making, next));
      else making.file.syncSoon((error) => this.#synced(making, error));
    } catch (error) {
      this.#failed(error);
    }
  }

  #synced(making: Making, error: Error | null): void {
    if (making.cancelled) return;
    const { disk, directory } = this.#options;
    try {
      if (error) throw error;
      disk.rename(making.temporary, `${directory}/${segmentName(making.seq)}`);
      // The new segment file joins the pool only after this directory sync. If the journal needs a
      // segment sooner, it creates its own file with the same name, which safely replaces this one.
      disk.syncDirectorySoon(directory, (directoryError) => this.#made(making, directoryError));
    } catch (failure) {
      this.#failed(failure);
    }
  }

  #made(making: Making, error: Error | null): void {
    if (making.cancelled) return;
    if (error) {
      this.#failed(error);
      return;
    }
    const { seq, bytes, file, salt } = making;
    this.#making = null;
    this.#ready.push({ seq, bytes, salt, file });
    this.#setLow(false);
    this.refill();
  }

  #failed(cause: unknown): void {
    const error = QuorliteError.from(cause, 'disk');
    const { onFatal } = this.#options;
    try {
      this.#cancel();
    } catch (alsoFailed) {
      onFatal(QuorliteError.from(alsoFailed, 'disk'));
      return;
    }
    if (error.code !== 'disk-full' && !isOutOfFiles(error)) {
      onFatal(error);
      return;
    }
    this.#refillAfter(RETRY_MS);
    if (error.code === 'disk-full') this.#setLow(true);
  }

  #refillAfter(delayMs: number): void {
    this.#retry?.cancel();
    this.#retry = this.#options.clock.after(delayMs, () => {
      this.#retry = null;
      this.refill();
    });
  }

  #cancel(): void {
    const making = this.#making;
    if (making === null) return;
    this.#making = null;
    making.cancelled = true;
    making.file.close();
    const { disk } = this.#options;
    if (disk.exists(making.temporary)) disk.remove(making.temporary);
  }

  #setLow(low: boolean): void {
    if (this.#low === low) return;
    this.#low = low;
    this.#options.onSpace(low);
  }

  /** A batch that outgrows a segment replaces all spares, so its own file has a reserve. */
  #bytesFor(bytesMin: number): number {
    const bytes = this.#segmentBytes();
    return bytesMin <= bytes
      ? bytes
      : bytesMin + roundUp(bytes * RESERVE_SHARE, SEGMENT_BYTES_UNIT);
  }

  #segmentBytes(): number {
    const { disk, directory, segmentBytes, startingBytes } = this.#options;
    const grownBytes = roundUp(GROWTH_SHARE * this.#filledBytes, STARTING_SEGMENT_BYTES);
    const bytes = Math.max(startingBytes, grownBytes);
    return bytes >= segmentBytes || accountOf(disk).freeBytes(directory) < AMPLE_BYTES
      ? segmentBytes
      : bytes;
  }

  #plan(seq: number, bytes: number, createdAt: number): SegmentPlan {
    const { directory } = this.#options;
    return { directory, seq, bytes, identity: this.#identity, createdAt };
  }
}
