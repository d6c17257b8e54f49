import type { Disk } from '../../base/disk/disk.ts';
import type { Task } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HistoryFile } from './history-file.ts';
import { type HistoryFolder, RETIRED_KINDS } from './history-folder.ts';

/** The files of a node's history that a scrub has found damaged or missing. */
export class HistoryDamage {
  readonly #folder: HistoryFolder;
  readonly #place: { readonly disk: Disk; readonly path: string };

  constructor(folder: HistoryFolder, place: { readonly disk: Disk; readonly path: string }) {
    this.#folder = folder;
    this.#place = place;
  }

  /**
   * Marks a damaged file for replacement, until a restart. The way to the node's own earlier files
   * leads through it, so those are marked too. Readers go on using what is intact.
   */
  condemn(group: GroupId, file: HistoryFile): void {
    const kept = this.#folder.keptOf(group);
    const own = kept.files.filter(({ segment }) => segment === null);
    for (const one of [file, ...own.slice(0, own.indexOf(file) + 1)]) one.isCondemned = true;
    if (kept.open?.file.isCondemned === true) kept.open = null;
    if (!this.#place.disk.exists(file.path)) kept.unsynced.delete(file);
  }

  /** Like `condemn`, for the `main.db` of an ended group. */
  condemnLastState(group: GroupId): void {
    const kept = this.#folder.groups.get(group);
    if (kept === undefined) return;
    kept.isLastStateCondemned = true;
    for (const file of kept.files) file.isCondemned ||= file.segment === null;
  }

  isLastStateCondemned(group: GroupId): boolean {
    return this.#folder.groups.get(group)?.isLastStateCondemned === true;
  }

  /** Deletes what was condemned. Its replacement must be durable. @throws {QuorliteError} `disk` */
  *dropCondemned(group: GroupId): Task<void> {
    const { path } = this.#place;
    const kept = this.#folder.groups.get(group);
    if (kept === undefined || this.#folder.isClosed) return;
    for (const file of kept.files.filter(({ isCondemned }) => isCondemned))
      this.#folder.drop(kept, file);
    if (kept.isLastStateCondemned) {
      for (const kind of RETIRED_KINDS.toReversed())
        this.#folder.remove(`${path}/${group}.${kind}`);
      kept.retiredBytes = null;
      kept.isLastStateCondemned = false;
    }
    this.#folder.noteNames();
    yield* this.#folder.syncNames();
  }

  /** Returns the path of a reserved undo's marker if that has disappeared, or null. */
  missingMarkerOf(group: GroupId): string | null {
    const undo = this.#folder.groups.get(group)?.undo ?? null;
    const marker = undo && this.#folder.markerOf(group, undo);
    return marker === null || this.#place.disk.exists(marker) ? null : marker;
  }

  /** Creates a missing marker. `syncNames` makes it durable. @throws {QuorliteError} `disk` */
  writeMarker(marker: string): void {
    this.#folder.makeFolder();
    this.#place.disk.open(marker, 'create').close();
    this.#folder.noteNames();
  }
}
