/**
 * Remembers which histories have lost a part before its time. The remaining files cannot tell that:
 * they look like those of a new node, or of a window that was just made longer.
 *
 * Each cut is the name of an empty file, so that a full disk can store it. The file lies in the
 * folder of the history, so the sync that makes a deletion durable covers it too.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** What a node lacks of the history of one group. */
export interface HistoryCut {
  /** With `undo`, a reserved undo went for free space. With `move`, no node took the part over. */
  readonly cause: 'limit' | 'space' | 'undo' | 'error' | 'move';
  /** The log index from which the node had the history before the first cut, or 0 if unknown. */
  readonly from: Index;
  /** The newest time in the missing part. */
  readonly untilMs: number;
  /** The most room that the history has taken at a cut. A cut may leave nothing of it. */
  readonly bytes: number;
}

const NAME = /^(\d+)-(\d+)-(\d+)-(\d+)-(limit|space|undo|error|move)\.cut$/;

/** The cuts of a node's histories. Changes reach the disk with `save`. */
export class HistoryCuts {
  /** A replaceable callback for each change of the folder, which this class does not sync. */
  onStored: () => void = () => {};
  readonly #disk: Disk;
  readonly #path: string;
  readonly #cuts = new Map<GroupId, HistoryCut>();
  /** The path of each group's file. */
  readonly #stored = new Map<GroupId, string>();
  readonly #unsaved = new Set<GroupId>();

  /** `names` are those in the folder `path`. */
  constructor(disk: Disk, path: string, names: readonly string[]) {
    this.#disk = disk;
    this.#path = path;
    for (const name of names) {
      const [, group, from, untilMs, bytes, word] = NAME.exec(name) ?? [];
      if (group === undefined) continue;
      const cause = word as HistoryCut['cause'];
      this.#cuts.set(Number(group), {
        cause,
        from: Number(from),
        untilMs: Number(untilMs),
        bytes: Number(bytes),
      });
      this.#stored.set(Number(group), `${path}/${name}`);
    }
  }

  get all(): ReadonlyMap<GroupId, HistoryCut> {
    return this.#cuts;
  }

  /** Joins a cut with the group's earlier ones. */
  add(group: GroupId, cut: HistoryCut): void {
    const earlier = this.#cuts.get(group) ?? cut;
    this.#cuts.set(group, {
      // The loss of an undo matters more than any later cut.
      cause: earlier.cause === 'undo' ? 'undo' : cut.cause,
      from: Math.min(earlier.from, cut.from),
      untilMs: Math.max(0, earlier.untilMs, cut.untilMs),
      bytes: Math.max(earlier.bytes, cut.bytes),
    });
    this.#unsaved.add(group);
  }

  delete(group: GroupId): void {
    if (this.#cuts.delete(group)) this.#unsaved.add(group);
  }

  /** Stores the changes. If the disk fails, the next call tries again. */
  save(): void {
    try {
      for (const group of this.#unsaved) {
        this.#store(group);
        this.onStored();
        this.#unsaved.delete(group);
      }
    } catch (error) {
      if (!(error instanceof QuorliteError)) throw error;
    }
  }

  #store(group: GroupId): void {
    const disk = this.#disk;
    const cut = this.#cuts.get(group);
    const old = this.#stored.get(group);
    const hasOld = old !== undefined && disk.exists(old);
    if (cut === undefined) {
      if (hasOld) disk.remove(old);
      this.#stored.delete(group);
      return;
    }
    const numbers = [group, cut.from, cut.untilMs, cut.bytes].map(Math.floor);
    const path = `${this.#path}/${numbers.join('-')}-${cut.cause}.cut`;
    if (hasOld && old !== path) disk.rename(old, path);
    if (!disk.exists(path)) disk.open(path, 'create').close();
    this.#stored.set(group, path);
  }
}
