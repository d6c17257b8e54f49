import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { directorySynced, type Wait } from '../../base/disk/task.ts';
import type { Clock } from '../../base/pure/clock.ts';

/** The files in a database's directory. docs/internals/state.md describes each one. */
export type StateFileName =
  | 'main.db'
  | 'main.db.tmp'
  | 'main.db-wal'
  | 'main.db-wal.tmp'
  | 'main.db-shm'
  | 'main.db-journal'
  | 'main.state'
  | 'main.state.next';

/** The path of a database directory or snapshot file, and the disk and clock used to access it. */
export interface StatePlace {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
  /**
   * True if this process is reopening a database that it closed earlier. No crash can have happened
   * in between, so there is no need to sync the files or to remove leftover ones.
   */
  readonly isSettled?: boolean;
  /** Whether a new `main.state` of this size gets version 2. Default: it never does. */
  readonly takesIncrements?: ((stateBytes: number) => boolean) | undefined;
}

/** The directory that contains a database's files. */
export class StateDirectory implements StatePlace {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
  readonly isSettled: boolean;
  readonly takesIncrements: (stateBytes: number) => boolean;
  readonly #stem: string;

  /** `stem` replaces `main` in the names of the files. */
  constructor(place: StatePlace, stem = 'main') {
    const { disk, clock, path, isSettled = false, takesIncrements = () => false } = place;
    this.takesIncrements = takesIncrements;
    this.#stem = stem;
    this.isSettled = isSettled;
    this.disk = disk;
    this.clock = clock;
    this.path = path;
  }

  pathOf(name: StateFileName): string {
    return `${this.path}/${name.replace('main', this.#stem)}`;
  }

  exists(name: StateFileName): boolean {
    return this.disk.exists(this.pathOf(name));
  }

  open(name: StateFileName): DiskFile {
    return this.disk.open(this.pathOf(name), 'existing');
  }

  /** Creates an empty file, replacing any existing one. */
  create(name: StateFileName): DiskFile {
    this.remove([name]);
    return this.disk.open(this.pathOf(name), 'create');
  }

  /** Makes `name` a hard link to the file `path`, and opens it. Returns null if that is refused. */
  link(path: string, name: StateFileName): DiskFile | null {
    this.remove([name]);
    if (this.disk.link === undefined) return null;
    try {
      this.disk.link(path, this.pathOf(name));
    } catch {
      // File systems without links report many different errors. The caller makes a copy instead,
      // which also shows any real fault of the disk.
      return null;
    }
    return this.open(name);
  }

  rename(from: StateFileName, to: StateFileName): void {
    this.disk.rename(this.pathOf(from), this.pathOf(to));
  }

  /** Removes the named files, if they exist. */
  remove(names: readonly StateFileName[]): void {
    for (const name of names) {
      if (!this.exists(name)) continue;
      try {
        this.disk.remove(this.pathOf(name));
      } catch (error) {
        // Ignore the error if the file is gone. Another process may have just removed it. For
        // example, the sqlite3 shell removes the WAL file when it exits.
        if (this.exists(name)) throw error;
      }
    }
  }

  /** Waits until creations, renames and removals are durable. */
  synced(): Wait {
    return directorySynced(this.disk, this.path);
  }
}
