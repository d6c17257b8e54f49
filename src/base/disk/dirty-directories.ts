import type { Clock } from '../pure/clock.ts';
import type { Disk } from './disk.ts';
import { directorySynced, type Task, TaskMutex } from './task.ts';

/** The directories in which files were created, renamed or deleted since their last sync. */
export class DirtyDirectories {
  readonly #disk: Disk;
  /** Callers take turns, so that those who wait can share one sync. */
  readonly #syncing: TaskMutex;
  /** The number of each directory's latest change. */
  readonly #changes = new Map<string, number>();
  #count = 0;

  constructor(disk: Disk, clock: Clock) {
    this.#disk = disk;
    this.#syncing = new TaskMutex(clock);
  }

  /** Call it in the turn of the event loop in which a directory changes. */
  add(path: string): void {
    this.#changes.set(path, ++this.#count);
  }

  /** Makes all earlier changes durable, without blocking. @throws {QuorliteError} `disk` */
  *sync(): Task<void> {
    const paths = [...this.#changes.keys()];
    if (paths.length > 0) yield* this.#syncing.pass(() => this.#syncEach(paths));
  }

  *#syncEach(paths: readonly string[]): Task<void> {
    for (const path of paths) {
      const change = this.#changes.get(path);
      if (change === undefined) continue;
      try {
        yield directorySynced(this.#disk, path);
      } catch (error) {
        // A directory that was deleted meanwhile needs no sync.
        if (this.#disk.exists(path)) throw error;
      }
      if (this.#changes.get(path) === change) this.#changes.delete(path);
    }
  }
}
