import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { type Cancellation, type FileHash, hashFile } from '../../base/disk/hash-file.ts';
import { replaceFileSoon } from '../../base/disk/replace-file.ts';
import { directorySynced, runTask, type Task, TaskMutex } from '../../base/disk/task.ts';
/**
 * Snapshots are copies of a state machine, in files named by group, index, term and hash. A
 * snapshot is complete once its JSON metadata file exists, which is written last. After a crash,
 * incomplete files are deleted, except `.part` files, whose transfer can be resumed.
 *
 * A snapshot is read back from disk and hashed before it is installed, and deleted after that. One
 * that is only sent stays a temporary file. A witness keeps one until the other voters have it.
 */
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Config } from '../raft/config.ts';
import type { Index, Position } from '../raft/entry.ts';
import { PartialSnapshot } from './partial-snapshot.ts';
import {
  decodeSnapshot,
  encodeSnapshot,
  isOffer,
  type Snapshot,
  snapshotName,
  type SnapshotOffer,
} from './snapshot-file.ts';
import { TransferRoom } from './transfer-room.ts';

/** Called with the complete, durable snapshot, or with an error. */
export type SnapshotDone = (error: QuorliteError | null, snapshot: Snapshot | null) => void;

/** Options of `SnapshotStore`. */
export interface SnapshotStoreOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The directory for snapshot files. It is created if it does not exist. */
  readonly directory: string;
  /** Returns the file that may share pages with a group's snapshots. Default: there is none. */
  readonly basisPathOf?: (group: GroupId) => string;
}

/** An unfinished snapshot that this node is creating from its own state. */
export interface LocalSnapshot {
  /** The path at which the state machine must write the snapshot. The file does not exist yet. */
  readonly path: string;
  readonly group: GroupId;
}

/** Builds a snapshot's metadata from the size and hash of its file. Throws to reject the file. */
type Describe = (found: FileHash) => SnapshotOffer;

/** The snapshots of a node. */
export class SnapshotStore {
  /** A replaceable callback for the group that a new one replaces, or null. */
  predecessorOf: (group: GroupId) => GroupId | null = () => null;
  readonly #basisPathOf: SnapshotStoreOptions['basisPathOf'];
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #cancellation: Cancellation = { cancelled: false };
  /** Complete snapshots, keyed by file name without extension. */
  readonly #snapshots = new Map<string, Snapshot>();
  readonly #partials = new Map<string, PartialSnapshot>();
  /** The group of each file that is becoming a snapshot, by path. `forget` removes entries. */
  readonly #unfinished = new Map<string, GroupId>();
  /** The snapshots that this process has hashed in `finish`, until `verifyUnlessNew`. */
  readonly #justHashed = new WeakSet<Snapshot>();
  /** Held while a file gets its final name, which an identical snapshot would get too. */
  readonly #completing: TaskMutex;
  readonly #room: TransferRoom;
  #temporaries = 0;

  /** Internal. Call `SnapshotStore.open` instead. */
  constructor({ disk, clock, directory, basisPathOf }: SnapshotStoreOptions) {
    this.#basisPathOf = basisPathOf;
    this.#disk = disk;
    this.#clock = clock;
    this.#directory = directory;
    this.#completing = new TaskMutex(clock);
    this.#room = new TransferRoom({ disk, clock, directory });
  }

  /** Opens the store and deletes any unfinished snapshot files left by a crash. */
  static open(options: SnapshotStoreOptions): SnapshotStore {
    const store = new SnapshotStore(options);
    options.disk.makeDirectory(options.directory);
    store.#load();
    return store;
  }

  /** The group id of each complete snapshot. A group may appear more than once. */
  get groups(): readonly GroupId[] {
    return [...this.#snapshots.values()].map(({ group }) => group);
  }

  /** The size of all complete snapshots. */
  get bytes(): number {
    return this.#snapshots.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** Returns how much has arrived of the snapshots that a group is receiving. */
  receivedBytes(group: GroupId): number {
    const own = this.#partials.values().filter(({ offer }) => offer.group === group);
    return own.reduce((sum, { offset }) => sum + offset, 0);
  }

  /** Complete snapshots of a group, newest first. */
  list(group: GroupId): Snapshot[] {
    return [...this.#snapshots.values()]
      .filter((snapshot) => snapshot.group === group)
      .sort((left, right) => right.position.index - left.position.index);
  }

  /** The newest complete snapshot of a group, or null. */
  newest(group: GroupId): Snapshot | null {
    return this.list(group)[0] ?? null;
  }

  /** Returns a temporary path for a new snapshot. Call `finish` or `abandon` afterwards. */
  begin(group: GroupId): LocalSnapshot {
    const path = `${this.#directory}/${group}-${this.#temporaries++}.tmp`;
    if (this.#disk.exists(path)) this.#disk.remove(path);
    this.#unfinished.set(path, group);
    return { path, group };
  }

  /** Deletes the temporary file of an unfinished local snapshot. */
  abandon({ path }: LocalSnapshot): void {
    this.#unfinished.delete(path);
    if (this.#disk.exists(path)) this.#removeIncomplete(path);
  }

  /** Syncs, hashes and renames a local snapshot in the background, then calls `done`. */
  finish(
    local: LocalSnapshot,
    state: { readonly position: Position; readonly config: Config },
    done: SnapshotDone,
  ): void {
    const { path, group } = local;
    const { position, config } = state;
    const end: SnapshotDone = (error, snapshot) => {
      this.#unfinished.delete(path);
      if (snapshot !== null) this.#justHashed.add(snapshot);
      done(error, snapshot);
    };
    this.#syncAndStore(path, end, ({ hash, size }) => ({
      id: hash,
      group,
      position,
      config,
      size,
    }));
  }

  /**
   * Prepares to receive a snapshot from another node. If the snapshot is already stored, returns it
   * as `have`. Otherwise returns a partial file, whose `offset` tells the sender where to continue.
   * Deletes the partial files of older snapshots. For `shrinks`, see `isShrinking`.
   *
   * @throws {QuorliteError} `invalid-request` if the offer is malformed, `disk`, `disk-full`
   */
  receive(
    offer: SnapshotOffer,
    shrinks: boolean,
  ): { readonly have: Snapshot } | { readonly have: null; readonly partial: PartialSnapshot } {
    if (!isOffer(offer)) {
      throw new QuorliteError(
        'invalid-request',
        'Cannot receive a snapshot: its metadata is malformed',
      );
    }
    const have = this.#snapshots.get(snapshotName(offer)) ?? null;
    if (have !== null && have.id === offer.id) return { have };
    const known = this.#partials.get(partNameOf(offer));
    if (known !== undefined) {
      known.offer = offer;
      if (known.failure === null) return { have: null, partial: this.#room.keep(known, shrinks) };
      // An earlier sync of the partly received file failed. Delete the file and throw that error.
      // The sender's next attempt then starts from the beginning.
      known.discard();
      this.#partials.delete(partNameOf(offer));
      throw known.failure;
    }
    const path = `${this.#directory}/${partNameOf(offer)}.part`;
    // Delete obsolete partial files first, because each may be as large as the database.
    this.discardPartials(offer.group, offer.position.index);
    this.discardForeignPartials(path);
    if (!this.#disk.exists(path)) this.#room.require(offer, shrinks);
    const partial = new PartialSnapshot({ disk: this.#disk, path, offer });
    this.#partials.set(partNameOf(offer), partial);
    return { have: null, partial: this.#room.keep(partial, shrinks) };
  }

  /** Reads a part of a group's basis, or else its predecessor's. Returns null if it cannot. */
  readBasis(
    group: GroupId,
    { offset, length }: { readonly offset: number; readonly length: number },
  ): Uint8Array | null {
    if (this.#basisPathOf === undefined) return null;
    const paths = [group, this.predecessorOf(group) ?? group].map(this.#basisPathOf);
    let file: DiskFile | null = null;
    try {
      const path = paths.find((one) => this.#disk.exists(one));
      if (path === undefined) return null;
      const bytes = Buffer.allocUnsafe(length);
      file = this.#disk.open(path, 'existing');
      return bytes.subarray(0, file.read(bytes, offset));
    } catch (error) {
      // An unreadable file may be the very reason for the snapshot.
      if (error instanceof QuorliteError) return null;
      throw error;
    } finally {
      file?.close();
    }
  }

  /**
   * Completes a received snapshot if its hash matches the offer. Otherwise deletes the partial file
   * and calls `done` with a `corrupt` error; the transfer must then start again.
   */
  accept(partial: PartialSnapshot, done: SnapshotDone): void {
    const { offer, path } = partial;
    partial.close();
    this.#partials.delete(partNameOf(offer));
    this.#unfinished.set(path, offer.group);
    const end: SnapshotDone = (error, snapshot) => {
      this.#unfinished.delete(path);
      done(error, snapshot);
    };
    const describe = (found: FileHash): SnapshotOffer => {
      if (found.hash === offer.id && found.size === offer.size) return offer;
      throw new QuorliteError(
        'corrupt',
        `Cannot accept snapshot ${snapshotName(offer)}: ${found.size} bytes with hash ` +
          `${found.hash} were received; expected ${offer.size} bytes with hash ${offer.id}`,
      );
    };
    // Wait for the result of any running sync of this file before syncing it again. The operating
    // system may report a write error only once, so the second sync could hide the failure.
    partial.whenSynced(() => {
      if (this.#cancellation.cancelled) return;
      if (partial.failure === null) this.#syncAndStore(path, end, describe);
      else {
        this.#removeIncomplete(path);
        end(partial.failure, null);
      }
    });
  }

  /** Whether `finish` has just made a snapshot, so that no other node has a part of it. */
  isNew(snapshot: Snapshot): boolean {
    return this.#justHashed.has(snapshot);
  }

  /** Like `verify`, but does not read a snapshot again that `finish` has just hashed. */
  verifyUnlessNew(snapshot: Snapshot, done: (error: QuorliteError | null) => void): void {
    if (this.#justHashed.delete(snapshot)) done(null);
    else this.verify(snapshot, done);
  }

  /**
   * Checks a stored snapshot against its hash. On a mismatch, deletes the snapshot and calls
   * `done` with a `corrupt` error. A read error counts only if it repeats.
   */
  verify(snapshot: Snapshot, done: (error: QuorliteError | null) => void): void {
    this.#verifyOnce(snapshot, (error) => {
      if (error?.code === 'disk') this.#verifyOnce(snapshot, done);
      else done(error);
    });
  }

  #verifyOnce(snapshot: Snapshot, done: (error: QuorliteError | null) => void): void {
    let file: DiskFile;
    try {
      file = this.#disk.open(snapshot.path, 'existing');
    } catch (error) {
      done(QuorliteError.from(error, 'disk'));
      return;
    }
    hashFile(file, this.#clock, this.#cancellation, (error, found) => {
      file.close();
      if (error !== null || found === null) {
        done(error);
        return;
      }
      if (found.hash === snapshot.id && found.size === snapshot.size) done(null);
      else done(this.#removeCorrupt(snapshot));
    });
  }

  /** Opens a local snapshot for sending. Closing it abandons it. */
  read(local: LocalSnapshot): Pick<DiskFile, 'read' | 'close'> {
    const file = this.#disk.open(local.path, 'existing');
    return {
      read: (into, position) => file.read(into, position),
      close: () => {
        file.close();
        this.abandon(local);
      },
    };
  }

  /** Reads a part of a complete snapshot, and returns its length. @throws {QuorliteError} `disk` */
  readStored({ path }: Snapshot, into: Uint8Array, position: number): number {
    const file = this.#disk.open(path, 'existing');
    try {
      return file.read(into, position);
    } finally {
      file.close();
    }
  }

  /** Deletes the snapshots of a group up to the log index `through`. */
  prune(group: GroupId, through: Index): void {
    for (const snapshot of this.list(group))
      if (snapshot.position.index <= through) this.#remove(snapshot);
  }

  /** Deletes a group's partial files for snapshots older than `index`. */
  discardPartials(group: GroupId, index: Index): void {
    for (const [id, partial] of this.#partials) {
      if (partial.offer.group !== group || partial.offer.position.index >= index) continue;
      this.#partials.delete(id);
      partial.discard();
    }
  }

  /** Deletes partial files whose transfer has not been resumed since the store was opened. */
  discardForeignPartials(keptPath: string | null = null): void {
    for (const name of this.#disk.list(this.#directory)) {
      const id = name.slice(0, -'.part'.length);
      const path = `${this.#directory}/${name}`;
      if (!name.endsWith('.part') || this.#partials.has(id) || this.#unfinished.has(path)) continue;
      if (path !== keptPath) this.#disk.remove(path);
    }
  }

  /** Deletes all snapshots and partial files of a group that was removed from this node. */
  forget(group: GroupId): void {
    for (const [path, owner] of this.#unfinished)
      if (owner === group) this.#unfinished.delete(path);
    this.prune(group, Number.POSITIVE_INFINITY);
    this.discardPartials(group, Number.POSITIVE_INFINITY);
  }

  /** Cancels operations in progress, without calling their callbacks. */
  close(): void {
    this.#cancellation.cancelled = true;
    for (const partial of this.#partials.values()) partial.close();
    this.#partials.clear();
    this.#room[Symbol.dispose]();
  }

  /**
   * Syncs and hashes the file at `path`, then stores it as a snapshot. `describe` supplies the
   * snapshot's metadata. If one of these steps fails, the file is deleted.
   */
  #syncAndStore(path: string, done: SnapshotDone, describe: Describe): void {
    const fail = (error: unknown): void => {
      if (this.#disk.exists(path)) this.#removeIncomplete(path);
      done(QuorliteError.from(error, 'disk'), null);
    };
    let file: DiskFile;
    try {
      file = this.#disk.open(path, 'existing');
    } catch (error) {
      done(QuorliteError.from(error, 'disk'), null);
      return;
    }
    file.syncSoon((syncError) => {
      if (this.#cancellation.cancelled || syncError !== null) {
        file.close();
        if (syncError !== null) fail(syncError);
        return;
      }
      hashFile(file, this.#clock, this.#cancellation, (hashError, found) => {
        file.close();
        try {
          if (hashError !== null || found === null)
            throw hashError ?? new Error('Cannot compute the hash of the snapshot file');
          const offer = describe(found);
          const completion = this.#completing.pass(() => this.#complete(path, offer));
          runTask(completion, this.#cancellation, ({ error, result }) =>
            error === null ? done(null, result) : fail(error),
          );
        } catch (error) {
          fail(error);
        }
      });
    });
  }

  *#complete(path: string, offer: SnapshotOffer): Task<Snapshot> {
    const disk = this.#disk;
    const name = snapshotName(offer);
    const have = this.#snapshots.get(name);
    if (have !== undefined) {
      // An identical snapshot already exists. Keep it and delete the new file.
      disk.remove(path);
      return have;
    }
    const base = `${this.#directory}/${name}`;
    const snapshot: Snapshot = { ...offer, path: `${base}.db` };
    if (disk.exists(`${base}.json`)) disk.remove(`${base}.json`);
    disk.rename(path, snapshot.path);
    try {
      // The JSON file marks the snapshot as complete, so the rename must be durable first.
      yield directorySynced(disk, this.#directory);
      if (this.#unfinished.has(path))
        yield* replaceFileSoon(disk, `${base}.json`, encodeSnapshot(offer));
      if (!this.#unfinished.has(path))
        throw new QuorliteError('stopping', 'Cannot store the snapshot: its group was removed');
    } catch (error) {
      this.#removeIncomplete(`${base}.json`);
      this.#removeIncomplete(snapshot.path);
      throw error;
    }
    this.#snapshots.set(name, snapshot);
    return snapshot;
  }

  /** Deletes a snapshot file that could not be completed. Never throws. */
  #removeIncomplete(path: string): void {
    try {
      this.#disk.remove(path);
    } catch {
      // Ignore this error: the caller reports the error that made the snapshot fail. The file is
      // cleaned up at the next startup or snapshot transfer.
    }
  }

  #load(): void {
    const disk = this.#disk;
    const directory = this.#directory;
    // A killed process may have left unsynced renames. Sync them before log compaction relies on
    // these snapshots.
    disk.syncDirectory(directory);
    const names = new Set(disk.list(directory));
    for (const name of names) {
      // Match `.tmp` anywhere in the name, to also delete files such as a SQLite WAL that the state
      // machine created next to its temporary snapshot.
      if (name.includes('.tmp')) disk.remove(`${directory}/${name}`);
      if (!name.endsWith('.json')) continue;
      const base = name.slice(0, -'.json'.length);
      const snapshot = this.#loadOne(`${directory}/${base}`, names.has(`${base}.db`));
      if (snapshot === null) disk.remove(`${directory}/${name}`);
      else this.#snapshots.set(base, snapshot);
    }
    for (const name of names) {
      if (!name.endsWith('.db') || this.#snapshots.has(name.slice(0, -'.db'.length))) continue;
      disk.remove(`${directory}/${name}`);
    }
  }

  /** Loads a snapshot's metadata. Returns null if the snapshot is incomplete or corrupt. */
  #loadOne(base: string, hasFile: boolean): Snapshot | null {
    try {
      const offer = decodeSnapshot(this.#disk.readAll(`${base}.json`), `${base}.json`);
      if (!hasFile || !base.endsWith(`/${snapshotName(offer)}`)) return null;
      const file = this.#disk.open(`${base}.db`, 'existing');
      const size = file.size();
      file.close();
      return size === offer.size ? { ...offer, path: `${base}.db` } : null;
    } catch (error) {
      const failure = QuorliteError.from(error, 'disk');
      if (failure.code === 'corrupt') return null;
      throw failure;
    }
  }

  #removeCorrupt(snapshot: Snapshot): QuorliteError {
    try {
      this.#remove(snapshot);
    } catch (error) {
      return QuorliteError.from(error, 'disk');
    }
    const name = snapshotName(snapshot);
    return new QuorliteError(
      'corrupt',
      `Cannot use snapshot ${name}: the file does not match its hash and was removed`,
    );
  }

  #remove(snapshot: Snapshot): void {
    const base = `${this.#directory}/${snapshotName(snapshot)}`;
    this.#snapshots.delete(snapshotName(snapshot));
    // Delete the JSON file first, because it marks the snapshot as complete.
    for (const path of [`${base}.json`, snapshot.path]) {
      if (this.#disk.exists(path)) this.#disk.remove(path);
    }
  }
}

/** Two groups may receive the same bytes at the same time, and each needs a file of its own. */
function partNameOf({ group, id }: SnapshotOffer): string {
  return `${group}-${id}`;
}
