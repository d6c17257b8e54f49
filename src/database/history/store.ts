/**
 * The history of all databases on one node. History never stops a node, and never makes a write
 * fail: after any error, the node gives up the history of that database and begins anew.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { synced, type Task, TaskMutex } from '../../base/disk/task.ts';
import { type Clock, isExpired, type Timer } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Checkpoint } from './block.ts';
import { HistoryFile, type StoredBlock } from './history-file.ts';

/** History leaves this much of the disk free, which is well above what writes need. */
const RESERVE_BYTES = 268_435_456;

/** A file is closed at this size. Deleting a larger one would not free its space at once. */
const FILE_BYTES = 4_194_304;

/** A file covers at most this part of the window, so that old data leaves the disk in time. */
const FILES_PER_WINDOW = 24;

/** A moment needs the entries since the checkpoint before it, which is at most this much older. */
const CHECKPOINT_MS = 180_000;

const SWEEP_MS = 2000;

/** A lack of space is logged at most this often. */
const WARN_MS = 3_600_000;

/** How many files of an earlier process one sweep reads. */
const READ_PER_SWEEP = 128;

/** The files of a removed database. The last two exist if the removal interrupted a checkpoint. */
const RETIRED_KINDS = ['db', 'state', 'state.next', 'db-wal'];

const NAME = /^(\d+)(?:-(\d+)\.log|\.db|\.state|\.state\.next|\.db-wal)$/;

/** How long the history of a database is kept. */
export interface Keeping {
  /** 0 keeps none. */
  readonly windowMs: number;
  /** When the database was dropped or replaced, or null. */
  readonly endedMs: number | null;
}

/** Options of `HistoryStore`. */
export interface HistoryStoreOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The folder of the files. It is created with the first one. */
  readonly path: string;
  readonly bytesMax: number;
}

interface Kept {
  /** Oldest first. */
  readonly files: HistoryFile[];
  readonly unsynced: Set<HistoryFile>;
  /** The file to which this process appends, and when it was created. */
  open: { readonly file: HistoryFile; readonly sinceMs: number } | null;
  /** The size of the database's last `main.db`, if it was dropped or replaced. */
  retiredBytes: number | null;
  /** The cached result of `oldest`. */
  oldest: Checkpoint | null;
}

/** The files of all histories, and their limits. */
export class HistoryStore {
  /** Returns how long a database keeps history, or null if the database is not known yet. */
  keepingOf: (group: GroupId) => Keeping | null = () => null;
  /** How many files were deleted before their time, because of the limit, the disk or an error. */
  givenUp = 0;
  readonly options: HistoryStoreOptions;
  /** Held while the files of a removed database are opened, which may complete a checkpoint. */
  readonly opening: TaskMutex;
  readonly #groups = new Map<GroupId, Kept>();
  #serial = 0;
  #timer: Timer | null = null;
  #warnAt = 0;
  #isClosed = false;

  /** @throws {QuorliteError} `disk` */
  constructor(options: HistoryStoreOptions) {
    const { disk, path } = options;
    this.options = options;
    this.opening = new TaskMutex(options.clock);
    for (const name of disk.exists(path) ? disk.list(path) : []) {
      const [, group, serial] = NAME.exec(name) ?? [];
      if (group === undefined) continue;
      const kept = this.#keptOf(Number(group));
      if (serial === undefined) kept.retiredBytes = this.#sizeOf(`${path}/${group}.db`);
      else kept.files.push(new HistoryFile(disk, `${path}/${name}`));
      this.#serial = Math.max(this.#serial, Number(serial ?? 0));
    }
  }

  /** The disk space in use. Just after a start, it lacks the files that were not read yet. */
  get bytes(): number {
    return [...this.#groups.values()].reduce((sum, kept) => sum + bytesOf(kept), 0);
  }

  /** Whether a database records its history. */
  records(group: GroupId): boolean {
    return this.options.bytesMax > 0 && (this.keepingOf(group)?.windowMs ?? 1) > 0;
  }

  /** Appends a block, but does not sync it. */
  append(group: GroupId, block: Uint8Array): void {
    const { disk, clock, path } = this.options;
    const kept = this.#keptOf(group);
    const spanMs = (this.keepingOf(group)?.windowMs ?? Infinity) / FILES_PER_WINDOW;
    const fileBytes = Math.min(FILE_BYTES, this.options.bytesMax / FILES_PER_WINDOW);
    try {
      const isOld = clock.now() - (kept.open?.sinceMs ?? 0) > spanMs;
      if (kept.open === null || isOld || kept.open.file.summary.bytes >= fileBytes) {
        if (!disk.exists(path)) this.#makeFolder();
        const name = `${group}-${String(++this.#serial).padStart(12, '0')}.log`;
        kept.open = { file: HistoryFile.create(disk, `${path}/${name}`), sinceMs: clock.now() };
        kept.files.push(kept.open.file);
      }
      kept.open.file.append(block);
      kept.unsynced.add(kept.open.file);
      if (block.length > fileBytes || kept.open.file.summary.bytes >= fileBytes) this.makeRoom(0);
    } catch (error) {
      this.giveUp(group, error);
    }
  }

  /** Makes the blocks of a database durable. @throws {QuorliteError} `disk`, `disk-full` */
  *sync(group: GroupId): Task<void> {
    const { disk, path } = this.options;
    const unsynced = this.#groups.get(group)?.unsynced ?? new Set();
    for (const kept of Array.from(unsynced)) {
      if (!unsynced.delete(kept)) continue;
      const file = disk.open(kept.path, 'existing');
      try {
        yield synced(file);
      } finally {
        file.close();
      }
    }
    if (this.#groups.has(group)) yield (resume) => disk.syncDirectorySoon(path, resume);
  }

  /** The same, but it blocks, and gives the history up after an error. */
  syncNow(group: GroupId): void {
    const { disk, path } = this.options;
    const unsynced = this.#groups.get(group)?.unsynced ?? new Set();
    try {
      for (const kept of unsynced) {
        const file = disk.open(kept.path, 'existing');
        try {
          file.sync();
        } finally {
          file.close();
        }
      }
      if (unsynced.size > 0) disk.syncDirectory(path);
    } catch (error) {
      this.giveUp(group, error);
    }
  }

  /** Lists the blocks of a database that go beyond log index `after`, as they were written. */
  *blocks(group: GroupId, after: Index = -1): Generator<StoredBlock> {
    const files = this.#groups.get(group)?.files ?? [];
    for (const file of files.slice()) if (files.includes(file)) yield* file.blocks(after);
  }

  /** Yields the checkpoints from which the entries are kept, except for the present one. */
  *checkpoints(group: GroupId): Generator<Checkpoint> {
    let [first, last] = [null as StoredBlock | null, -1];
    for (const block of this.blocks(group)) {
      if (block.kind === 'entries') first ??= block;
      else if (first !== null && block.from.index >= Math.max(first.from.index, last + 1)) {
        last = block.from.index;
        // The empty state has no time of its own.
        yield { ...block.from, clockMs: block.from.clockMs || first.to.clockMs };
      }
    }
  }

  /** Returns the first of `checkpoints`, or null. */
  oldest(group: GroupId): Checkpoint | null {
    const kept = this.#groups.get(group);
    if (kept === undefined) return null;
    if (kept.oldest === null) [kept.oldest = null] = this.checkpoints(group);
    return kept.oldest;
  }

  /** Takes over the files of a database that is being removed from `directory`. */
  retire(group: GroupId, directory: string): void {
    const { disk, path } = this.options;
    const kept = this.#groups.get(group);
    const kinds = RETIRED_KINDS.filter((kind) => disk.exists(`${directory}/main.${kind}`));
    if (kept === undefined || kinds.length === 0) return;
    try {
      if (!this.records(group)) return this.#clear(group);
      for (const kind of kinds)
        disk.rename(`${directory}/main.${kind}`, `${path}/${group}.${kind}`);
      kept.retiredBytes = this.#sizeOf(`${path}/${group}.db`);
      disk.syncDirectory(path);
    } catch (error) {
      this.giveUp(group, error);
    }
  }

  /** Deletes the history of a database after an error. */
  giveUp(group: GroupId, error: unknown): void {
    const fields = { group, reason: messageOf(error) };
    this.options.logger.warn?.('This node has given up the history of a database', fields);
    this.givenUp++;
    this.#clear(group);
  }

  /** Deletes old history until the limit holds, and `bytes` more fit on the disk. */
  makeRoom(bytes: number): void {
    const { disk, clock, logger, path, bytesMax } = this.options;
    if (this.#groups.size === 0 || !disk.exists(path)) return;
    const [used, free] = [this.bytes, disk.freeBytes(path)];
    // What cannot fit anyway is refused, and must not cost the history.
    const wanted = bytes > used + free ? 0 : bytes;
    let excess = Math.max(used - bytesMax, wanted + RESERVE_BYTES - free);
    if (excess > 0 && clock.now() >= this.#warnAt) {
      this.#warnAt = clock.now() + WARN_MS;
      const fields = { usedBytes: used, bytesMax, freeBytes: free };
      logger.warn?.('This node deletes history early, for its limit or for free space', fields);
    }
    while (excess > 0 && this.#groups.size > 0) {
      // A busy database must not push out the history of the quiet ones.
      const [group, kept] = [...this.#groups].reduce((a, b) =>
        bytesOf(b[1]) > bytesOf(a[1]) ? b : a,
      );
      const before = bytesOf(kept);
      this.#removeOldest(group, kept);
      excess -= before - bytesOf(kept);
      this.givenUp++;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #keptOf(group: GroupId): Kept {
    const empty = { files: [], open: null, retiredBytes: null, oldest: null };
    const kept = this.#groups.get(group) ?? { ...empty, unsynced: new Set() };
    this.#groups.set(group, kept);
    this.#sweepLater();
    return kept;
  }

  #sweepLater(): void {
    if (this.#isClosed || this.#groups.size === 0) return;
    this.#timer ??= this.options.clock.after(SWEEP_MS, () => {
      this.#timer = null;
      try {
        this.#sweep();
      } catch (error) {
        this.options.logger.warn?.('Cannot delete old history', { reason: messageOf(error) });
      }
      this.#sweepLater();
    });
  }

  #sweep(): void {
    const { clock } = this.options;
    let reads = READ_PER_SWEEP;
    for (const [group, kept] of this.#groups) {
      const { windowMs, endedMs } = this.keepingOf(group) ?? { windowMs: Infinity, endedMs: null };
      if (windowMs === 0 || (endedMs !== null && isExpired(clock, endedMs, windowMs))) {
        this.#clear(group);
        continue;
      }
      const ageMs = windowMs + Math.min(windowMs, CHECKPOINT_MS);
      const isOld = ({ summary }: HistoryFile): boolean =>
        isExpired(clock, summary.newestMs, ageMs) && isExpired(clock, summary.lastMs, ageMs);
      const read = kept.files.filter((file) => file.isKnown || reads-- > 0);
      for (const file of read.filter(isOld))
        if (file === kept.files[0]) this.#removeOldest(group, kept);
    }
    this.makeRoom(0);
  }

  #removeOldest(group: GroupId, kept: Kept): void {
    const file = kept.files.shift();
    kept.oldest = null;
    if (file === kept.open?.file) kept.open = null;
    if (file !== undefined) kept.unsynced.delete(file);
    if (file !== undefined) this.#remove(file.path);
    if (kept.files.length > 0) return;
    for (const kind of RETIRED_KINDS) this.#remove(`${this.options.path}/${group}.${kind}`);
    kept.retiredBytes = null;
    this.#groups.delete(group);
  }

  #clear(group: GroupId): void {
    const kept = this.#groups.get(group);
    while (kept !== undefined && this.#groups.has(group)) this.#removeOldest(group, kept);
  }

  #remove(path: string): void {
    const { disk, logger } = this.options;
    try {
      if (disk.exists(path)) disk.remove(path);
    } catch (error) {
      // The next process finds the file again. A restore notices that it does not fit.
      logger.warn?.('Cannot delete old history', { reason: messageOf(error) });
    }
  }

  #makeFolder(): void {
    const { disk, path } = this.options;
    disk.makeDirectory(path);
    disk.syncDirectory(path.slice(0, path.lastIndexOf('/')));
  }

  #sizeOf(path: string): number {
    if (!this.options.disk.exists(path)) return 0;
    const file = this.options.disk.open(path, 'existing');
    const bytes = file.size();
    file.close();
    return bytes;
  }
}

function bytesOf({ files, retiredBytes }: Kept): number {
  return files.reduce((sum, one) => sum + (one.isKnown ? one.summary.bytes : 0), retiredBytes ?? 0);
}
