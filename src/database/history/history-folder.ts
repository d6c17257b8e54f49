/** The folder `history`: the names of its files, and which group has which. It decides nothing. */

import { DirtyDirectories } from '../../base/disk/dirty-directories.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { fileBytes } from '../../base/disk/free-space.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
import { directorySynced, type Task } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { moved } from '../state/failure.ts';
import type { BlobAccount } from './blob-account.ts';
import type { Checkpoint } from './block.ts';
import { bytesOf, type Holding, type Undo } from './budget.ts';
import { insertSegment } from './group-history.ts';
import { HistoryFile } from './history-file.ts';
import type { IndexRange } from './ranges.ts';

/** A file is closed at this size. Deleting a larger one would not free its space at once. */
export const FILE_BYTES = 4_194_304;

/** The files of a removed database. The last two exist if the removal interrupted a checkpoint. */
export const RETIRED_KINDS: readonly string[] = ['db', 'state', 'state.next', 'db-wal'];

const NAME = /^(\d+)(?:-(\d+)\.log|\.db|\.state|\.state\.next|\.db-wal)$/;

const SEGMENT = /^(\d+)-(\d+)-(\d+)\.past$/;

/** An empty file that reserves an undo. */
const MARKER = /^(\d+)-(\d+)\.(undo|load)$/;

/** Synced files with the end of a group, from another node. */
export interface FetchedEnd {
  readonly entries: string;
  /** If given, it replaces this node's `main.db`, and all that the node has recorded. */
  readonly base: { readonly db: string; readonly state: string } | null;
}

/** The files of one group. */
export interface KeptHistory extends Holding {
  readonly files: HistoryFile[];
  readonly unsynced: Set<HistoryFile>;
  /** The file to which this process appends, and when it was created. */
  open: { readonly file: HistoryFile; readonly sinceMs: number } | null;
  retiredBytes: number | null;
  isLastStateCondemned: boolean;
  undo: Undo | null;
  /** When the undo was last asked for, on the monotonic clock. */
  reservedAt: number;
  /** When this process has taken over its last state, on that clock. */
  endedAt: number;
  /** The cached result of `oldest`. Only a checkpoint or a segment can end null. */
  oldest: Checkpoint | null | 'unknown';
  /** Where blobs have last asked for a new file, and whether that still awaits its checkpoint. */
  divided: { readonly index: Index; isDue: boolean };
}

/** What a `HistoryFolder` uses. */
export interface HistoryFolderParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly path: string;
  readonly blobs: Pick<BlobAccount, 'of' | 'release'>;
  /** Called whenever a group is about to get a file. */
  readonly onKept: () => void;
  readonly onLargeFileDeleted: (bytes: number) => void;
}

/** Call `list`, and then `load` with its result. */
export class HistoryFolder {
  readonly groups: Map<GroupId, KeptHistory> = new Map();
  isClosed = false;
  readonly #parts: HistoryFolderParts;
  readonly #dirty: DirtyDirectories;
  /** The group whose last state is half replaced. It has no reservation, but must not give way. */
  #replacing: GroupId | null = null;
  #serial = 0;

  constructor(parts: HistoryFolderParts) {
    this.#parts = parts;
    this.#dirty = new DirtyDirectories(parts.disk, parts.clock);
  }

  get all(): KeptHistory[] {
    return [...this.groups.values()];
  }

  /** Returns the names that an earlier process has left. @throws {QuorliteError} `disk` */
  list(): string[] {
    const { disk, path } = this.#parts;
    if (!disk.exists(path)) return [];
    // A process that was killed may have left unsynced names.
    this.noteNames();
    return disk.list(path);
  }

  /** @throws {QuorliteError} `disk` */
  load(names: readonly string[]): void {
    const { disk, path } = this.#parts;
    for (const name of names) {
      const [, owner, index, kind] = MARKER.exec(name) ?? [];
      if (kind === 'undo' || kind === 'load')
        this.setUndo(this.keptOf(Number(owner)), { kind, index: Number(index), bytes: 0 });
      const [, holder, from, to] = SEGMENT.exec(name) ?? [];
      if (holder !== undefined)
        this.addSegment(Number(holder), { from: Number(from), to: Number(to) });
      const [, group, serial] = NAME.exec(name) ?? [];
      if (group === undefined) continue;
      const kept = this.keptOf(Number(group));
      if (serial === undefined) kept.retiredBytes = this.sizeOf(`${path}/${group}.db`);
      else kept.files.push(new HistoryFile(disk, `${path}/${name}`));
      this.#serial = Math.max(this.#serial, Number(serial ?? 0));
    }
  }

  /** Call it after a file was created or renamed. */
  noteNames(): void {
    this.#dirty.add(this.#parts.path);
  }

  /** @throws {QuorliteError} `disk` */
  syncNames(): Task<void> {
    return this.#dirty.sync();
  }

  isReplacing(group: GroupId): boolean {
    return this.#replacing === group;
  }

  /** Puts another node's last state in the place of all that this node has recorded. */
  *replaceBase(group: GroupId, base: NonNullable<FetchedEnd['base']>): Task<void> {
    const { disk, path } = this.#parts;
    // The segments must be durable before the files go from which they were cut.
    yield* this.syncNames();
    if (this.isClosed) throw moved();
    const kept = this.keptOf(group);
    this.setUndo(kept, null);
    for (const file of kept.files.filter(({ segment }) => segment === null)) this.drop(kept, file);
    for (const kind of RETIRED_KINDS.toReversed()) this.remove(`${path}/${group}.${kind}`);
    kept.isLastStateCondemned = false;
    this.#replacing = group;
    try {
      // After a crash, no old file may stand beside a new one, and no state beside a missing `db`.
      for (const kind of ['db', 'state'] as const) {
        yield directorySynced(disk, path);
        if (this.isClosed || this.groups.get(group) !== kept) throw moved();
        disk.rename(base[kind], `${path}/${group}.${kind}`);
      }
    } finally {
      this.#replacing = null;
    }
    kept.retiredBytes = this.sizeOf(`${path}/${group}.db`);
  }

  keptOf(group: GroupId): KeptHistory {
    const kept = this.groups.get(group) ?? {
      group,
      files: [],
      unsynced: new Set(),
      open: null,
      retiredBytes: null,
      isLastStateCondemned: false,
      undo: null,
      reservedAt: this.#parts.clock.now(),
      endedAt: -Infinity,
      oldest: 'unknown',
      blobs: () => this.#parts.blobs.of(group),
      divided: { index: 0, isDue: false },
    };
    this.groups.set(group, kept);
    this.#parts.onKept();
    return kept;
  }

  /** Puts the marker of `undo` in the place of the group's present one. */
  writeMarker(kept: KeptHistory, undo: Undo): void {
    const { disk } = this.#parts;
    const marker = this.markerOf(kept.group, undo);
    const earlier = kept.undo && this.markerOf(kept.group, kept.undo);
    // With a rename, a crash leaves one of the two markers.
    if (earlier !== null && earlier !== marker && disk.exists(earlier))
      disk.rename(earlier, marker);
    if (!disk.exists(marker)) disk.open(marker, 'create').close();
    this.noteNames();
  }

  /** Call it when the marker of `undo` exists. */
  setUndo(kept: KeptHistory, undo: Undo | null): void {
    const [old, marker] = [kept.undo, undo].map((one) => one && this.markerOf(kept.group, one));
    if (typeof old === 'string' && old !== marker) this.remove(old);
    kept.undo = undo;
  }

  markerOf(group: GroupId, { index, kind }: Undo): string {
    return `${this.#parts.path}/${group}-${index}.${kind}`;
  }

  nextPath(group: GroupId): string {
    return `${this.#parts.path}/${group}-${String(++this.#serial).padStart(12, '0')}.log`;
  }

  segmentPath(group: GroupId, { from, to }: IndexRange): string {
    return `${this.#parts.path}/${group}-${from}-${to}.past`;
  }

  addSegment(group: GroupId, range: IndexRange): HistoryFile {
    const kept = this.keptOf(group);
    const file = new HistoryFile(this.#parts.disk, this.segmentPath(group, range), range);
    insertSegment(kept.files, file, range);
    kept.oldest = 'unknown';
    return file;
  }

  drop(kept: KeptHistory, file: HistoryFile): void {
    kept.files.splice(kept.files.indexOf(file), 1);
    if (kept.oldest !== null) kept.oldest = 'unknown';
    if (file === kept.open?.file) kept.open = null;
    kept.unsynced.delete(file);
    this.remove(file.path);
  }

  removeOldest(kept: KeptHistory): void {
    const { group } = kept;
    const [file] = kept.files;
    if (file !== undefined) this.drop(kept, file);
    if (file?.isKnown === true) this.#parts.blobs.release(group, file.summary.through);
    if (kept.files.length > 0 || kept.undo !== null) return;
    this.#parts.blobs.release(group, Infinity);
    if (bytesOf(kept) > FILE_BYTES) this.#parts.onLargeFileDeleted(bytesOf(kept));
    for (const kind of RETIRED_KINDS) this.remove(`${this.#parts.path}/${group}.${kind}`);
    kept.retiredBytes = null;
    this.groups.delete(group);
  }

  clear(group: GroupId): void {
    const kept = this.groups.get(group);
    if (kept === undefined) return;
    this.setUndo(kept, null);
    while (this.groups.has(group)) this.removeOldest(kept);
  }

  remove(path: string): void {
    const { disk, logger } = this.#parts;
    try {
      if (!disk.exists(path)) return;
      disk.remove(path);
      this.#dirty.add(parentOf(path));
    } catch (error) {
      // The next process finds the file again. A restore notices that it does not fit.
      logger.warn?.('Cannot delete old history', { reason: messageOf(error) });
    }
  }

  /** Creates the folder, unless it exists. */
  makeFolder(): void {
    const { disk, path } = this.#parts;
    if (disk.exists(path)) return;
    disk.makeDirectory(path);
    this.#dirty.add(parentOf(path));
  }

  sizeOf(path: string): number {
    return fileBytes(this.#parts.disk, path);
  }

  /** Runs a deletion, whose failure only leaves files behind. */
  tryTo(deleteHistory: () => void): void {
    try {
      deleteHistory();
    } catch (error) {
      this.#parts.logger.warn?.('Cannot delete old history', { reason: messageOf(error) });
    }
  }
}
