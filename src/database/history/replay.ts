import { QuorliteError } from '../../base/pure/errors.ts';
import type { SpooledBytes } from '../../base/pure/spooled.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { decodeEntry, digestOf } from '../state/entry.ts';
import { KeptReplies } from '../state/kept-replies.ts';
import type { Ancestry } from '../state/runs.ts';
import { withCloser } from '../state/settings.ts';
import { entriesOf, type Point } from './block.ts';
import { doubtfulTime, isWithin, type Moment, placeOf, provesWithin } from './moment.ts';
import type { PageFile } from './page-file.ts';

/** With more changes in one transaction, the others wait for its end in a file. */
const BODIES_BYTES_MAX = 16_777_216;

/** An earlier state, and the replies to the requests that had an effect on it. */
export interface Rebuilt extends Point {
  readonly replies: KeptReplies;
  /** Set for a state from which a new cluster may continue. A replay does not know it. */
  readonly ancestry?: Ancestry;
}

/**
 * Applies entries to the pages of an earlier state, up to a moment. Each entry must name the digest
 * of the one before, and only whole transactions take effect. So the pages are always a state that
 * the database has had.
 */
export class Replay {
  /** The state of the pages. */
  point: Point;
  /** The last entry that was read. It is after `point` if it does not end its transaction. */
  read: Pick<Point, 'index' | 'digest'>;
  /** Whether it is certain that no further commit is within the moment. */
  isDone: boolean;
  /** Called after each commit that has changed pages, with the size of its changes. */
  onCommit: (bytes: number) => void = () => {};
  readonly pages: PageFile;
  readonly #moment: Moment;
  readonly #replies: KeptReplies;
  /** The changes of the transaction that has not ended yet. */
  readonly #bodies: (Uint8Array | SpooledBytes)[] = [];
  #bodiesBytes = 0;
  /** The earliest state that the moment may stand for, if a jump of the clock leaves several. */
  #earliest: Index | null;
  /** The stamp of the last entry that was read. The first state of a log may have none. */
  #previousMs: number | undefined;

  /** `replies` must have those up to `start`. Later ones do no harm. */
  constructor(
    pages: PageFile,
    start: Point,
    moment: Moment,
    replies: KeptReplies = new KeptReplies(),
  ) {
    this.#replies = replies;
    [this.pages, this.#moment, this.read] = [pages, moment, start];
    this.point = { ...start, settings: withCloser(start.settings, 0) };
    if (start.index > 1) this.#previousMs = start.clockMs;
    this.isDone = start.index >= moment.index;
    this.#earliest = isWithin(start, moment) ? null : start.index;
  }

  /**
   * Takes an intact block, and skips the entries that it has read before. It yields wherever the
   * caller may pause.
   *
   * @throws {QuorliteError} `corrupt` if an entry does not fit; `wrong-version`
   */
  *take(block: Uint8Array): Generator<void> {
    for (const { index, data } of entriesOf(block)) {
      if (index <= this.read.index || this.isDone) continue;
      const entry = decodeEntry(data);
      if (entry === 'newer')
        throw new QuorliteError('wrong-version', `a newer quorlite wrote entry ${index}`);
      if (entry?.base !== this.read.digest)
        throw new QuorliteError('corrupt', `entry ${index} does not follow ${this.read.index}`);
      const { clockMs, body } = entry;
      const previousMs = this.#previousMs;
      const place = placeOf({ index, clockMs }, this.#moment, { previousMs });
      if (this.#earliest !== null && previousMs !== undefined)
        if (provesWithin({ previousMs, clockMs }, this.#moment)) this.#earliest = null;
      this.#previousMs = clockMs;
      this.isDone = place === 'after';
      if (this.isDone) return;
      // A later entry that is certainly within the moment removes the doubt about this one.
      if (place === 'before') this.#earliest = null;
      else if (body.length > 0) this.#earliest ??= this.point.index;
      this.#replies.add(index, entry.replies);
      const digest = digestOf(data);
      this.read = { index, digest };
      if (entry.begins) this.#begin();
      if (body.length > 0) this.#keep(body);
      if (entry.ends)
        yield* this.#commit({ index, digest, clockMs, settings: withCloser(entry.settings, 0) });
      this.isDone = index === this.#moment.index;
    }
  }

  /** Returns the state that was reached. @throws {QuorliteError} if the moment may be another */
  result(): Rebuilt {
    const { index } = this.point;
    if (this.#earliest === null) return { ...this.point, replies: this.#replies.upTo(index) };
    throw doubtfulTime(String(this.#earliest), String(index));
  }

  /** Discards the changes of a transaction that never ended. */
  #begin(): void {
    for (const body of this.#bodies.splice(0)) if ('release' in body) body.release();
    this.#bodiesBytes = 0;
  }

  #keep(body: Uint8Array): void {
    this.#bodies.push(this.#bodiesBytes < BODIES_BYTES_MAX ? body : this.pages.setAside(body));
    this.#bodiesBytes += body.length;
  }

  *#commit(point: Point): Generator<void> {
    let bytes = 0;
    for (const body of this.#bodies.splice(0)) {
      this.pages.change('release' in body ? this.pages.takeBack(body) : body, Infinity);
      bytes += body.length;
      yield;
    }
    this.point = point;
    if (bytes === 0) return;
    yield* this.pages.commit();
    this.onCommit(bytes);
  }
}
