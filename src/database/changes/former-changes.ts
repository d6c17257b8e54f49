/**
 * The changed rows of databases that have moved away from this node. Their new nodes begin with a
 * copy, which has no changes, so a consumer that is behind gets them from here. Each stay of a
 * database has a folder `GROUP-INDEX`, named after the entry at which its changes end.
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

  /** Takes the files of a database from its `directory`. A full disk must not stop the move. */
  keep(group: GroupId, directory: string): void {
    try {
      this.#take(group, directory);
    } catch (error) {
      const text = 'This node has given up the changes of a database that has moved away';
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
      const limits = limitsOf(group);
      this.#folders.delete(group);
      for (const folder of folders) if (this.#prune(folder, limits)) this.#add(group, folder);
    }
  }

  /** Returns whether the folder remains. */
  #prune(folder: string, limits: DatabaseLimits | null): boolean {
    const { disk, clock } = this.#place;
    const files = this.#open(folder);
    try {
      if (limits?.changes === true) {
        const { changesMaxBytes, changesMaxAgeMs: ageMs } = limits;
        files?.prune(changesMaxBytes || Infinity, (ms) => ageMs > 0 && isExpired(clock, ms, ageMs));
        if (files?.after !== null) return true;
      }
      for (const name of disk.list(folder)) disk.remove(`${folder}/${name}`);
      disk.remove(folder);
      return false;
    } catch {
      // The next sweep tries again.
      return true;
    }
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
