import { QuorliteError } from '../../base/pure/errors.ts';
import type { Place } from '../../base/pure/readings.ts';
import { entriesOf } from '../../database/history/block.ts';
import { type Moment, placeTime, provesWithin } from '../../database/history/moment.ts';
import { decodeEntry } from '../../database/state/entry.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type CommitLabel, labelOf } from '../tables/positions.ts';
import type { MetadataMoment } from './asked-moment.ts';

/** A commit to a SQLite file's database. */
export interface LabelledCommit extends CommitLabel {
  readonly index: Index;
  readonly clockMs: number;
  /** Whether it is the first after the bounds. No later commit of any database is within them. */
  readonly isBeyond: boolean;
  /** Set if a jump of the clock leaves open whether it is within the bounds. */
  readonly isDoubtful?: boolean;
  /** Whether commits of its database may be missing before it. */
  readonly followsGap: boolean;
}

/** Which commits a scan looks for. */
export interface ScanBounds {
  /** The state of the metadata database. Commits after its next transaction are left out. */
  readonly metadataIndex: Index;
  readonly moment: MetadataMoment;
}

/** Finds the commits that follow a database's position. It takes blocks as a `Replay` does. */
export class LabelScan {
  readonly commits: LabelledCommit[] = [];
  /** The last entry that was read. */
  point: Moment;
  isDone = false;
  readonly #bounds: ScanBounds;
  #previousMs: number | undefined;

  constructor(position: Index, bounds: ScanBounds) {
    this.point = { index: position, clockMs: 0 };
    this.#bounds = bounds;
  }

  get read(): Moment {
    return this.point;
  }

  /** @throws {QuorliteError} `corrupt` */
  *take(block: Uint8Array): Generator<void> {
    const { metadataIndex, moment } = this.#bounds;
    for (const { index, data } of entriesOf(block)) {
      if (index <= this.point.index || this.isDone) continue;
      const entry = decodeEntry(data);
      if (entry === null || entry === 'newer')
        throw new QuorliteError('corrupt', `entry ${index} is malformed, or of a newer release`);
      const { clockMs, replies } = entry;
      const [label] = replies.flatMap((reply) => labelOf(reply) ?? []);
      const previousMs = this.#previousMs;
      const isLater = label !== undefined && isPastCount(label, moment);
      const place: Place = isLater ? 'after' : placeTime(clockMs, moment, { previousMs });
      if (this.commits.at(-1)?.isDoubtful === true && previousMs !== undefined)
        if (place === 'before' || provesWithin({ previousMs, clockMs }, moment)) this.#endDoubt();
      this.#previousMs = clockMs;
      this.point = { index, clockMs };
      this.isDone =
        place === 'after' || (label !== undefined && label.metadataIndex > metadataIndex);
      yield;
      if (label === undefined) continue;
      const commit = { ...label, index, clockMs, isBeyond: this.isDone, followsGap: false };
      this.commits.push({ ...commit, isDoubtful: place === 'unknown' });
    }
  }

  #endDoubt(): void {
    const first = this.commits.findLastIndex(({ isDoubtful }) => isDoubtful !== true) + 1;
    for (const commit of this.commits.splice(first))
      this.commits.push({ ...commit, isDoubtful: false });
  }
}

/** Whether a commit follows those that were asked for with a log index. */
export function isPastCount({ number }: CommitLabel, { commits }: MetadataMoment): boolean {
  return commits !== undefined && number >= commits;
}
