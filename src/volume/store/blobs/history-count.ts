import type { GroupId } from '../../../base/pure/ids.ts';
import { isNamedBy, type KeptStates } from '../../../database/blobs/reach.ts';
import type { BlobRow } from '../../../database/blobs/rows.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import type { BlobTally } from '../../../database/history/blob-account.ts';
import type { HistoryStore } from '../../../database/history/store.ts';
import type { Replica } from '../../../replication/replica/replica.ts';

/** Tells the history what its blobs weigh, from the rows that one round of the collector reads. */
export class HistoryCount {
  readonly #history: HistoryStore;
  readonly #key: string;
  readonly #pins: VolumeBlobs['pins'];
  readonly #tally: BlobTally;
  /** The size of the blobs that were born or have died within the newest file of the history. */
  #changedBytes = 0;
  #loggedBytes = 0;

  constructor(history: HistoryStore, { key, pins }: VolumeBlobs) {
    this.#pins = pins;
    this.#history = history;
    this.#key = key;
    this.#tally = history.blobs.begin(key);
  }

  /** Takes a row of the living group whose blob is on the disk. */
  addLiving(group: GroupId, row: BlobRow, states: KeptStates): void {
    if ((row.died ?? row.born + 1) > this.#history.dividedAt(group))
      this.#changedBytes += row.length;
    if (row.live === 0 && isNamedBy(row, states)) this.#add(group, row, states);
  }

  /** Takes a row whose blob an ended group keeps, and no newer group. */
  addEnded(group: GroupId, row: BlobRow, states: KeptStates): void {
    this.#add(group, row, states);
  }

  /** Takes a row whose blob only the log keeps. */
  addLogged({ id, length }: BlobRow): void {
    if (!this.#pins.has(id)) this.#loggedBytes += length;
  }

  /** The log is being compacted, so the next round deletes the blobs that it has kept. */
  onCompacting(): void {
    this.#tally.releasedBytes = this.#loggedBytes;
  }

  /** Call it after the round has deleted its garbage. */
  finish(living: Iterable<Replica>): void {
    this.#history.blobs.finish(this.#key, this.#tally);
    for (const replica of living) {
      const { group, applied, core, isClosed } = replica;
      if (!isClosed && this.#history.divide(group, { index: applied, bytes: this.#changedBytes }))
        replica.compact(core.logBytes(core.first - 1), () => {});
    }
  }

  #add(group: GroupId, row: BlobRow, states: KeptStates): void {
    if (this.#pins.has(row.id)) this.#tally.addPinned(group, row);
    else this.#tally.add(group, row, states);
  }
}
