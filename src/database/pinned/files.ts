/**
 * The folder `pinned` of a data directory. It has the states of groups that a node has set aside
 * for its last consistent state, and the notes of volumes. Unlike history, nothing here gives way
 * by itself. docs/internals/formats.md describes the files.
 */

import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { fileBytes, FREE_BYTES } from '../../base/disk/free-space.ts';
import { parentOf, replaceFileSoon } from '../../base/disk/replace-file.ts';
import { decodeStateFile, encodeStateFile } from '../../base/disk/state-file.ts';
import { directorySynced, pause, synced, type Task } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { HistoryFile, type StoredBlock } from '../history/history-file.ts';

const FORMAT = 1;

/** The files of a checkpoint. `db` comes last, and so says that all are there. */
const BASE_KINDS = ['state', 'state.next', 'db-wal', 'db'];

const ROW = /^(\d+)\.json$/;
const NOTE = /^(\d+)\.note$/;

const COPIED_BYTES = 1_048_576;

/** What the catalog has said of a group. It may have forgotten the group since. */
export interface PinnedRow {
  readonly id: GroupId;
  readonly name: string;
  readonly lineage: GroupId;
  readonly begins: Index;
  /** The stored settings, as JSON. */
  readonly settings: string;
  readonly jumps: readonly (readonly [Index, Index])[];
}

/**
 * A row in the folder. Groups that are released together name the first of them as their `anchor`,
 * and count only while that one is there. So a crash leaves all of them or none.
 */
export interface AnchoredRow extends PinnedRow {
  readonly anchor: GroupId;
}

/** A state of a volume: one of its metadata database, and a log index for each file's token. */
export interface PinnedState {
  readonly group: GroupId;
  readonly index: Index;
  readonly positions: Readonly<Record<string, Index | null>>;
}

/**
 * What the logs cannot say of a volume or database: a consistent `state` that the stored positions
 * do not show, or that the node has given its last one up. With `isDoubted`, the node has given up
 * entries that its last one may have needed. Release 0.8 ignores that field and the kind `doubt`.
 */
export type PinNote =
  | ({ readonly kind: 'state'; readonly isDoubted?: boolean } & PinnedState)
  | { readonly kind: 'doubt'; readonly isDoubted: true }
  | { readonly kind: 'given up'; readonly isDoubted?: never };

/** The place of the folder. */
export interface PinnedPlace {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly dataPath: string;
}

/** Its methods throw a `QuorliteError`: `disk` or `disk-full`. Calls for a group take turns. */
export class PinnedFiles {
  readonly path: string;
  /** The groups that have files here. */
  readonly rows: Map<GroupId, AnchoredRow> = new Map();
  /** By the lineage of the metadata database, or of the database. */
  readonly notes: Map<GroupId, PinNote> = new Map();
  readonly #disk: Disk;
  readonly #clock: Clock;
  /** The groups whose log is here, and whose checkpoint is still only in their own directory. */
  readonly #awaitingBase = new Set<GroupId>();

  constructor({ disk, clock, dataPath }: PinnedPlace) {
    this.path = `${dataPath}/pinned`;
    this.#disk = disk;
    this.#clock = clock;
    const names = disk.exists(this.path) ? disk.list(this.path) : [];
    for (const name of names) {
      const row = ROW.test(name) ? this.#readJson<AnchoredRow>(name) : null;
      const note = NOTE.test(name) ? this.#readJson<PinNote>(name) : null;
      if (row !== null) this.rows.set(row.id, row);
      if (note !== null) this.notes.set(Number.parseInt(name), note);
    }
    for (const { id, anchor } of this.rows.values())
      if (!this.rows.has(anchor)) this.rows.delete(id);
    for (const name of names) {
      const owners = NOTE.test(name) ? this.notes : this.rows;
      const isLeftOver = name.endsWith('.tmp') || !owners.has(Number.parseInt(name));
      if (isLeftOver) disk.remove(`${this.path}/${name}`);
    }
    for (const group of this.rows.keys())
      if (this.#has(group, 'log') && !this.#has(group, 'db') && !this.beginsEmpty(group))
        this.#awaitingBase.add(group);
  }

  /** Whether a state of the group is here that needs nothing of the group's own directory. */
  isComplete(group: GroupId): boolean {
    return this.rows.has(group) && this.#has(group, 'log') && !this.#awaitingBase.has(group);
  }

  /** Whether `saveLog` has ended, and `saveBase` has not. */
  awaitsBase(group: GroupId): boolean {
    return this.#awaitingBase.has(group);
  }

  /** Whether the saved log has all entries of its group from the first on. */
  beginsEmpty(group: GroupId): boolean {
    return this.blocksOf(group)[0]?.from.index === 0;
  }

  /** Lists the saved entries of a group. */
  blocksOf(group: GroupId): StoredBlock[] {
    if (!this.#has(group, 'log')) return [];
    return new HistoryFile(this.#disk, this.#pathOf(group, 'log')).blocks(-1);
  }

  /** Saves the entries after a group's checkpoint. It leaves room for the journal. */
  *saveLog(row: AnchoredRow, blocks: Iterable<StoredBlock>): Task<void> {
    const disk = this.#disk;
    yield* this.#saveJson(`${row.id}.json`, row);
    this.rows.set(row.id, row);
    // Old parts of a base must not come back beside the new log.
    for (const kind of BASE_KINDS) this.#remove(this.#pathOf(row.id, kind));
    yield directorySynced(disk, this.path);
    yield* this.#write(this.#pathOf(row.id, 'log'), function* () {
      for (const block of blocks) yield must(block.read(), () => 'A block of a log is damaged');
    });
    yield directorySynced(disk, this.path);
    this.#awaitingBase.add(row.id);
  }

  /**
   * Keeps the checkpoint in a group's `directory`. With `link`, that takes neither time nor space,
   * but the group's files must only be replaced or removed afterwards, and never changed. `signal`
   * ends a copy early.
   */
  *saveBase(
    group: GroupId,
    directory: string,
    how: 'link' | 'copy',
    signal?: AbortSignal,
  ): Task<void> {
    const disk = this.#disk;
    const kinds = BASE_KINDS.filter((kind) => disk.exists(`${directory}/main.${kind}`));
    for (const kind of kinds) {
      const source = `${directory}/main.${kind}`;
      const target = this.#pathOf(group, kind);
      this.#remove(target);
      if (kind === 'db') yield directorySynced(disk, this.path);
      if (how === 'copy' || !this.#link(source, target)) yield* this.#copy(source, target, signal);
    }
    yield directorySynced(disk, this.path);
    this.#awaitingBase.delete(group);
  }

  *saveNote(lineage: GroupId, note: PinNote): Task<void> {
    yield* this.#saveJson(`${lineage}.note`, note);
    this.notes.set(lineage, note);
  }

  *removeNote(lineage: GroupId): Task<void> {
    this.#remove(this.#pathOf(lineage, 'note'));
    yield directorySynced(this.#disk, this.path);
    this.notes.delete(lineage);
  }

  /** Deletes the groups of an anchor. Its row goes first, and the next start deletes any rest. */
  *release(anchor: GroupId): Task<void> {
    this.#remove(this.#pathOf(anchor, 'json'));
    yield directorySynced(this.#disk, this.path);
    for (const { id } of this.rows.values().filter((row) => row.anchor === anchor)) {
      for (const kind of ['json', 'log', ...BASE_KINDS]) this.#remove(this.#pathOf(id, kind));
      this.rows.delete(id);
      this.#awaitingBase.delete(id);
    }
    // No old row may come back beside a new anchor with the same number.
    yield directorySynced(this.#disk, this.path);
  }

  *#saveJson(name: string, value: object): Task<void> {
    const disk = this.#disk;
    if (!disk.exists(this.path)) disk.makeDirectory(this.path);
    // An earlier process may have made the folder without a sync.
    if (this.rows.size + this.notes.size === 0) yield directorySynced(disk, parentOf(this.path));
    yield* replaceFileSoon(disk, `${this.path}/${name}`, encodeStateFile(FORMAT, value));
  }

  /** Returns null for a damaged file, which then counts as missing. */
  #readJson<T>(name: string): T | null {
    return decodeStateFile(FORMAT, this.#disk.readAll(`${this.path}/${name}`)) as T | null;
  }

  /** Returns false if the file system has no hard links. */
  #link(source: string, target: string): boolean {
    try {
      this.#disk.link?.(source, target);
    } catch (error) {
      // Such file systems report many different errors. The copy shows any real fault.
      if (!(error instanceof QuorliteError)) throw error;
    }
    return this.#disk.exists(target);
  }

  *#copy(source: string, target: string, signal?: AbortSignal): Task<void> {
    using room = accountOf(this.#disk).reserve(this.path, fileBytes(this.#disk, source), 'copy');
    const file = this.#disk.open(source, 'existing');
    try {
      yield* this.#write(target, function* () {
        const piece = new Uint8Array(Math.min(COPIED_BYTES, file.size()));
        for (let at = 0; at < file.size(); at += COPIED_BYTES) {
          signal?.throwIfAborted();
          const length = file.read(piece, at);
          yield piece.subarray(0, length);
          room.onWritten(length);
        }
      });
    } finally {
      file.close();
    }
  }

  /** Writes and syncs a file, which gets its name last. */
  *#write(path: string, pieces: () => Iterable<Uint8Array>): Task<void> {
    const disk = this.#disk;
    const temporary = `${path}.tmp`;
    this.#remove(temporary);
    const file = disk.open(temporary, 'create');
    try {
      let size = 0;
      for (const piece of pieces()) {
        if (accountOf(disk).freeBytes(this.path) - piece.length < FREE_BYTES.writes)
          throw new QuorliteError('disk-full', 'the disk has no room to keep the earlier state');
        file.write(piece, size);
        size += piece.length;
        yield pause(this.#clock);
      }
      yield synced(file);
      disk.rename(temporary, path);
    } finally {
      file.close();
      this.#remove(temporary);
    }
  }

  #has(group: GroupId, kind: string): boolean {
    return this.#disk.exists(this.#pathOf(group, kind));
  }

  #pathOf(group: GroupId, kind: string): string {
    return `${this.path}/${group}.${kind}`;
  }

  #remove(path: string): void {
    if (this.#disk.exists(path)) this.#disk.remove(path);
  }
}
