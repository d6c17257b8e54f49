import { QuorliteError } from '../../../base/pure/errors.ts';
import { entriesOf } from '../../../database/history/block.ts';
import { DOUBTFUL, type Moment, placeTime } from '../../../database/history/moment.ts';
import { decodeEntry } from '../../../database/state/entry.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { type CommitLabel, labelOf } from '../positions.ts';

/** A commit to a SQLite file's database. */
export interface LabelledCommit extends CommitLabel {
  readonly index: Index;
  readonly clockMs: number;
  /** Whether it is the first after the bounds. No later commit of any database is within them. */
  readonly isBeyond: boolean;
  /** Whether commits of its database may be missing before it. */
  readonly followsGap: boolean;
}

/** Which commits a scan looks for. */
export interface ScanBounds {
  /** The state of the folder's database. Commits after its next transaction are left out. */
  readonly folderIndex: Index;
  readonly moment: Moment;
}

/** Finds the commits that follow a database's position. It takes blocks as a `Replay` does. */
export class LabelScan {
  readonly commits: LabelledCommit[] = [];
  /** The last entry that was read. */
  point: Moment;
  isDone = false;
  readonly #bounds: ScanBounds;

  constructor(position: Index, bounds: ScanBounds) {
    this.point = { index: position, clockMs: 0 };
    this.#bounds = bounds;
  }

  get read(): Moment {
    return this.point;
  }

  /** @throws {QuorliteError} `corrupt`; `invalid-request` if a jump of the clock leaves doubt */
  *take(block: Uint8Array): Generator<void> {
    const { folderIndex, moment } = this.#bounds;
    for (const { index, data } of entriesOf(block)) {
      if (index <= this.point.index || this.isDone) continue;
      const entry = decodeEntry(data);
      if (entry === null || entry === 'newer')
        throw new QuorliteError('corrupt', `entry ${index} is malformed, or of a newer release`);
      const { clockMs, replies } = entry;
      const [label] = replies.flatMap((reply) => labelOf(reply) ?? []);
      const place = placeTime(clockMs, moment);
      this.point = { index, clockMs };
      this.isDone = place === 'after' || (label !== undefined && label.folderIndex > folderIndex);
      yield;
      if (label === undefined) continue;
      if (place === 'unknown' && !this.isDone)
        throw new QuorliteError('invalid-request', `${DOUBTFUL}. Give another time`);
      this.commits.push({ ...label, index, clockMs, isBeyond: this.isDone, followsGap: false });
    }
  }
}
