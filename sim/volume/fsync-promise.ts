/**
 * The promise of `--durability fsync` in docs/protect/volumes.md. A failover keeps all changes
 * before the last sync, and a beginning of the rest. Only bytes that were appended to a file may
 * survive without the commits just before them.
 */

import { after, type FileCall, type Folder, inodeAt } from './folder.ts';
import type { PlacedFolder } from './model.ts';

const SQLITE_FILE = /\.db(?:-wal|-journal)?$/;

/** Follows the calls of one tenure. */
export class FsyncPromise {
  /** The folder before each call of SQLite since the last other change, with all later appends. */
  #withoutCommits: readonly PlacedFolder[] = [];
  #previous: FileCall | null = null;

  /** Whether the next call is a sync that covers all earlier changes. */
  isSync(call: FileCall, folder: Folder): boolean {
    if (call.kind !== 'sync') return false;
    const path = pathOf(call, folder);
    if (path === null || path.endsWith('.db-journal')) return false;
    // The sync of a WAL covers what came before its last commit.
    const previous = this.#previous;
    const followsWrite = previous?.kind === 'write' && previous.handle === call.handle;
    return !path.endsWith('.db-wal') || followsWrite;
  }

  /** Takes the next call. Returns the folders that it makes possible besides its own result. */
  onCall(call: FileCall, before: PlacedFolder): readonly PlacedFolder[] {
    const { names, inodes, handles } = after(before.folder, call);
    const path = pathOf(call, before.folder);
    this.#previous = call;
    if (path === null || (names === before.folder.names && inodes === before.folder.inodes))
      return [];
    if (SQLITE_FILE.test(path)) {
      this.#withoutCommits = [...this.#withoutCommits, before];
      return [];
    }
    const kept = isAppend(call, before.folder) ? this.#withoutCommits : [];
    this.#withoutCommits = kept.map(({ folder, position }) => ({
      folder: after({ ...folder, handles }, call),
      position,
    }));
    return this.#withoutCommits;
  }

  /** A majority has all commits so far. */
  onPromise(): void {
    this.#withoutCommits = [];
  }
}

function isAppend(call: FileCall, folder: Folder): boolean {
  return call.kind === 'write' && call.position === inodeAt(folder, call.handle).content.size;
}

/** Returns null for a deleted file. */
function pathOf(call: FileCall, { names, handles }: Folder): string | null {
  if ('path' in call) return call.path;
  return names.entries().find(([, index]) => index === handles.get(call.handle))?.[0] ?? null;
}
