/**
 * The changed rows from before a database's last snapshot: those that this node had recorded, and
 * those that it has fetched from others. Each unbroken run of changes has a folder `GROUP-INDEX`,
 * named after the entry at which it ends. Reads also see the saved changes beside the database.
 */

import { DirtyDirectories } from '../../base/disk/dirty-directories.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
import { finished } from '../../base/disk/task.ts';
import { isExpired } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import {
  changeFilePath,
  ChangeFiles,
  type ChangeFileSummary,
  type HistoryPart,
  type HistoryPlace,
  type StoredPart,
} from './history-files.ts';

/** The pause between two searches for expired files, and how many folders each visits. */
const SWEEP_MS = 5000;
const SWEPT_MAX = 20;

/** An empty file beside a database; see `mayLack`. */
const MAY_LACK = 'changes.partial';

interface FormerChangesPlace extends HistoryPlace {
  readonly logger: Logger;
  /** Returns the directory of a database, which need not exist. */
  readonly directoryOf: (group: GroupId) => string;
}

/**
 * The folders of all such databases. Reads throw `disk` on an I/O error: if the changes counted as
 * missing, a hand-over would delete them.
 */
export class FormerChanges {
  readonly #place: FormerChangesPlace;
  /** The folders of each group. A sweep moves the groups that it visits to the end. */
  readonly #folders = new Map<GroupId, Set<string>>();
  readonly #dirty: DirtyDirectories;
  #sweepAt = 0;

  /** The folder `place.path` is created with the first file. @throws {QuorliteError} `disk` */
  constructor(place: FormerChangesPlace) {
    const { disk, path } = place;
    this.#place = place;
    this.#dirty = new DirtyDirectories(disk, place.clock);
    for (const name of disk.exists(path) ? disk.list(path) : [])
      if (/^\d+-\d+$/.test(name)) this.#add(Number.parseInt(name, 10), `${path}/${name}`);
  }

  /** Whether a group has a folder. */
  has(group: GroupId): boolean {
    return this.#folders.has(group);
  }

  /** Returns the folders of a group, each with the entry at which it ends. */
  foldersOf(group: GroupId): { readonly path: string; readonly end: Index }[] {
    return [...(this.#folders.get(group) ?? [])].map((path) => ({ path, end: endOf(path) }));
  }

  /** Whether this node has installed a snapshot, and has yet to find the oldest changes since. */
  mayLack(group: GroupId): boolean {
    return this.#place.disk.exists(`${this.#place.directoryOf(group)}/${MAY_LACK}`);
  }

  setMayLack(group: GroupId, mayLack: boolean): void {
    const { disk, logger, directoryOf } = this.#place;
    const path = `${directoryOf(group)}/${MAY_LACK}`;
    try {
      if (mayLack === this.mayLack(group)) return;
      if (mayLack) disk.open(path, 'create').close();
      else disk.remove(path);
      this.#dirty.add(directoryOf(group));
      this.#syncSoon();
    } catch (error) {
      logger.warn?.('Cannot note which changes this node has', { group, reason: messageOf(error) });
    }
  }

  /** Takes the synced file `source`, which has this range. @throws {QuorliteError} `disk` */
  adopt(
    group: GroupId,
    { from, to }: Pick<ChangeFileSummary, 'from' | 'to'>,
    source: string,
  ): void {
    this.#fill({ group, through: to }, (folder) =>
      this.#place.disk.rename(source, changeFilePath(folder, from)),
    );
  }

  /** Makes the files of a group durable, also an earlier process's. @throws {QuorliteError} */
  syncNames(group: GroupId): Promise<void> {
    for (const folder of this.#folders.get(group) ?? []) this.#dirty.add(folder);
    if (this.has(group)) this.#dirty.add(this.#place.path);
    return finished(this.#dirty.sync());
  }

  /** Starts a sync. If it fails, the next one repeats it. */
  #syncSoon(): void {
    finished(this.#dirty.sync()).catch((error: unknown) => {
      this.#place.logger.warn?.('Cannot sync earlier changes', { reason: messageOf(error) });
    });
  }

  /** Deletes the folders of a group that other nodes keep from now on. */
  discard(group: GroupId): void {
    const folders = this.#folders.get(group) ?? new Set();
    this.#folders.delete(group);
    for (const folder of this.#prune(folders, null)) this.#add(group, folder);
  }

  /** Describes all files with changes of a group. */
  filesOf(group: GroupId): ChangeFileSummary[] {
    return [...this.#runsOf(group, 0)].flatMap(({ summaries }) => summaries);
  }

  /** Takes the files of a database from its `directory`. A full disk only causes a warning. */
  keep(group: GroupId, directory: string): void {
    try {
      this.#take(group, directory);
    } catch (error) {
      const reason = messageOf(error);
      problemsOf(this.#place.logger).raise({
        kind: 'changes-given-up',
        message: `The node has given up the earlier changes of a database: ${reason}`,
        fields: { group, reason },
      });
    }
  }

  #take(group: GroupId, directory: string): void {
    const files = new ChangeFiles({ ...this.#place, path: directory });
    const { through } = files;
    if (through !== null) this.#fill({ group, through }, (folder) => files.moveTo(folder));
  }

  #fill(
    { group, through }: { group: GroupId; through: Index },
    move: (folder: string) => void,
  ): void {
    const { disk, path } = this.#place;
    const folder = `${path}/${group}-${through}`;
    disk.makeDirectory(folder);
    this.#add(group, folder);
    move(folder);
    for (const one of [folder, path, parentOf(path)]) this.#dirty.add(one);
    this.#syncSoon();
  }

  /**
   * Returns no records, and the index after which the oldest changes begin that reach up to entry
   * `reach`. Null without any.
   */
  beginning(group: GroupId, reach: Index): HistoryPart | null {
    const starts = [...this.#runsOf(group, 0)]
      .filter(({ through }) => (through ?? 0) >= reach)
      .flatMap(({ after }) => after ?? []);
    return starts.length === 0 ? null : { records: [], through: Math.min(...starts) };
  }

  /** Returns the next changes after `index`, or null if this node lacks them. */
  read(group: GroupId, index: Index): HistoryPart | null {
    const [part = null] = this.partsAfter(group, index);
    return part;
  }

  /** Yields the changes after `index`, up to the first gap. @throws {QuorliteError} `disk` */
  *partsAfter(group: GroupId, index: Index): Generator<StoredPart> {
    let reached = index;
    for (const files of this.#runsOf(group, index)) {
      if ((files.after ?? Infinity) > reached) continue;
      for (let part = files.readAfter(reached); part !== null; part = files.readAfter(reached)) {
        reached = part.through;
        yield part;
      }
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

  /** Opens the runs that may go beyond `index`, oldest first. */
  *#runsOf(group: GroupId, index: Index): Generator<ChangeFiles> {
    const { disk, directoryOf } = this.#place;
    const folders = this.foldersOf(group).filter(({ end }) => end > index);
    folders.sort((a, b) => a.end - b.end);
    for (const { path, end } of [...folders, { path: directoryOf(group), end: Infinity }])
      if (disk.exists(path)) yield new ChangeFiles({ ...this.#place, path }, 'reader', end);
  }

  #add(group: GroupId, folder: string): void {
    this.#folders.set(group, (this.#folders.get(group) ?? new Set<string>()).add(folder));
  }
}

/** Returns the log index in the name of a folder. */
function endOf(folder: string): Index {
  return Number(folder.slice(folder.lastIndexOf('-') + 1));
}
