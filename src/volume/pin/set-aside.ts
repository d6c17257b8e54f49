/** The groups of one volume or database that a node has set aside in the folder `pinned`. */

import { runTask, type Task, TaskMutex } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Scope } from '../../base/system/scope.ts';
import { blocksOfLog } from '../../database/history/log-blocks.ts';
import type { PinnedFiles, PinnedRow } from '../../database/pinned/files.ts';
import type { LocalGroups } from './local-groups.ts';

/** What all pins of a node share. */
export interface PinStorage {
  readonly scope: Scope;
  readonly files: PinnedFiles;
  readonly groups: LocalGroups;
}

/**
 * A group is set aside in two steps: `saveLog` while its log is there, and `saveBase` before its
 * checkpoint changes. The methods throw a `QuorliteError`: `disk`, `disk-full` or `stopping`.
 */
export class SetAside {
  readonly #storage: PinStorage;
  readonly #turns: TaskMutex;
  /** The first group, or null if none is set aside. */
  #anchor: GroupId | null;

  constructor(storage: PinStorage, anchor: GroupId | null) {
    this.#storage = storage;
    this.#turns = new TaskMutex(storage.scope.clock);
    this.#anchor = anchor;
  }

  get isEmpty(): boolean {
    return this.#anchor === null;
  }

  /** Whether the group's own files are no longer needed. */
  has(group: GroupId): boolean {
    return this.#includes(group) && this.#storage.files.isComplete(group);
  }

  /** Does nothing for a group without a state. */
  saveLog(row: PinnedRow): Promise<void> {
    return this.run(() => this.#saveLog(row));
  }

  /** Does nothing unless `saveLog` came before. See `PinnedFiles.saveBase`. */
  *saveBase(group: GroupId, how: 'link' | 'copy'): Task<void> {
    const { files, groups, scope } = this.#storage;
    // A link is the last chance to keep the checkpoint, so a stop does not end it.
    const signal = how === 'copy' ? scope.signal : undefined;
    const save = function* (this: SetAside): Task<void> {
      if (this.#includes(group) && files.awaitsBase(group))
        yield* files.saveBase(group, groups.directoryOf(group), how, signal);
    };
    if (files.awaitsBase(group)) yield* this.#turns.pass(save.bind(this));
  }

  /** Deletes all. No group counts as set aside from this call on. */
  async release(): Promise<void> {
    const anchor = this.#anchor;
    if (anchor === null) return;
    this.#anchor = null;
    await this.run(() => this.#storage.files.release(anchor));
  }

  /** Runs a task on the files, after the earlier ones. It ends early if the node stops. */
  run(task: () => Task<void>): Promise<void> {
    const scope = this.#storage.scope.child();
    const cancellation = { cancelled: scope.isStopped };
    return new Promise((resolve, reject) => {
      scope.onStop(() => {
        cancellation.cancelled = true;
        reject(scope.signal.reason as Error);
      });
      runTask(this.#turns.pass(task), cancellation, ({ error }) => {
        if (error === null) resolve();
        else reject(error);
        scope.stop();
      });
    });
  }

  *#saveLog(row: PinnedRow): Task<void> {
    const { files, groups } = this.#storage;
    const { id } = row;
    // A log that was reset for a snapshot has less than the one that was saved before.
    const isSaved = this.#includes(id) && files.awaitsBase(id) && !groups.hasLog(id);
    const isEmpty = groups.checkpointOf(id) === 0 && !groups.hasLog(id);
    if (this.has(id) || isSaved || isEmpty) return;
    const after = groups.firstNeededOf(id);
    const anchor = this.#anchor !== null && files.rows.has(this.#anchor) ? this.#anchor : id;
    try {
      yield* files.saveLog({ ...row, anchor }, blocksOfLog(groups.entriesOf(id, after), after));
    } finally {
      if (files.rows.has(anchor)) this.#anchor = anchor;
    }
  }

  #includes(group: GroupId): boolean {
    return this.#anchor !== null && this.#storage.files.rows.get(group)?.anchor === this.#anchor;
  }
}
