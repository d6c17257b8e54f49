/**
 * The changed rows that this node recorded before a database moved away, or before it installed a
 * snapshot. A snapshot has no changes, and in time every node may have begun anew with one, so a
 * consumer that is behind gets them from here. Each unbroken run of changes has a folder
 * `GROUP-INDEX`, named after the entry at which it ends.
 */

import { isExpired } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import { ChangeFiles, type HistoryPart, type HistoryPlace } from './history-files.ts';

/** The pause between two searches for expired files, and how many folders each visits. */
const SWEEP_MS = 5000;
const SWEPT_MAX = 20;

/** The folders of all such databases. Files that cannot be read count as not kept. */
export class FormerChanges {
  /** A replaceable callback for a new folder, which needs `sweep` from then on. */
  onKept: () => void = () => {};
  readonly #place: HistoryPlace & { readonly logger: Logger };
  /** The folders of each group. A sweep moves the groups that it visits to the end. */
  readonly #folders = new Map<GroupId, Set<string>>();
  #sweepAt = 0;

  /** The folder `place.path` is created with the first file. @throws {QuorliteError} `disk` */
  constructor(place: HistoryPlace & { readonly logger: Logger }) {
    const { disk, path } = place;
    this.#place = place;
    for (const name of disk.exists(path) ? disk.list(path) : [])
      if (/^\d+-\d+$/.test(name)) this.#add(Number.parseInt(name, 10), `${path}/${name}`);
  }

  get isEmpty(): boolean {
    return this.#folders.size === 0;
  }

  /** Takes the files of a database from its `directory`. A full disk only causes a warning. */
  keep(group: GroupId, directory: string): void {
    try {
      this.#take(group, directory);
    } catch (error) {
      const text = 'This node has given up the earlier changes of a database';
      this.#place.logger.warn?.(text, { group, reason: messageOf(error) });
    }
  }

  #take(group: GroupId, directory: string): void {
    const { disk, path } = this.#place;
    if (!disk.exists(directory)) return;
    const files = this.#open(directory);
    if (files === null || files.through === null) return;
    const folder = `${path}/${group}-${files.through}`;
    disk.makeDirectory(folder);
    this.#add(group, folder);
    this.onKept();
    files.moveTo(folder);
    for (const one of [folder, path, path.slice(0, path.lastIndexOf('/'))]) disk.syncDirectory(one);
  }

  /**
   * Returns no records, and the index after which the oldest changes begin that reach up to entry
   * `reach`. Null without any.
   */
  beginning(group: GroupId, reach: Index): HistoryPart | null {
    const starts = this.#filesOf(group)
      .filter(({ through }) => (through ?? 0) >= reach)
      .flatMap(({ after }) => after ?? []);
    return starts.length === 0 ? null : { records: [], through: Math.min(...starts) };
  }

  /** Returns the next changes after `index`, or null if this node lacks them. */
  read(group: GroupId, index: Index): HistoryPart | null {
    const files = this.#filesOf(group).find(
      ({ after, through }) => (after ?? Infinity) <= index && index < (through ?? 0),
    );
    try {
      return files?.readAfter(index) ?? null;
    } catch {
      return null;
    }
  }

  /** Deletes what has expired, if that is due. `limitsOf` returns null for a group that is gone. */
  sweep(limitsOf: (group: GroupId) => DatabaseLimits | null): void {
    const { clock } = this.#place;
    if (clock.now() < this.#sweepAt) return;
    this.#sweepAt = clock.now() + SWEEP_MS;
    for (const [group, folders] of this.#folders.entries().take(SWEPT_MAX).toArray()) {
      this.#folders.delete(group);
      for (const folder of this.#prune(folders, limitsOf(group))) this.#add(group, folder);
    }
  }

  /** Returns the folders that remain. They share one limit on their size, newest first. */
  #prune(folders: ReadonlySet<string>, limits: DatabaseLimits | null): string[] {
    const { disk, clock } = this.#place;
    const ageMs = limits?.changesMaxAgeMs ?? 0;
    const isOld = (stampMs: number): boolean => ageMs > 0 && isExpired(clock, stampMs, ageMs);
    let leftBytes = limits?.changes === true ? limits.changesMaxBytes || Infinity : 0;
    const remains = (folder: string): boolean => {
      try {
        if (leftBytes > 0) {
          const files = new ChangeFiles({ ...this.#place, path: folder });
          const { bytes } = files;
          files.prune(leftBytes, isOld);
          leftBytes -= bytes;
          if (files.after !== null) return true;
        }
        for (const name of disk.list(folder)) disk.remove(`${folder}/${name}`);
        disk.remove(folder);
        return false;
      } catch {
        // The next sweep tries again.
        return true;
      }
    };
    return [...folders].toSorted((a, b) => endOf(b) - endOf(a)).filter(remains);
  }

  #filesOf(group: GroupId): ChangeFiles[] {
    return [...(this.#folders.get(group) ?? [])].flatMap((folder) => this.#open(folder) ?? []);
  }

  #open(path: string): ChangeFiles | null {
    try {
      return new ChangeFiles({ ...this.#place, path });
    } catch {
      return null;
    }
  }

  #add(group: GroupId, folder: string): void {
    this.#folders.set(group, (this.#folders.get(group) ?? new Set<string>()).add(folder));
  }
}

/** Returns the log index in the name of a folder. */
function endOf(folder: string): Index {
  return Number(folder.slice(folder.lastIndexOf('-') + 1));
}
