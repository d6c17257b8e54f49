/**
 * The promise of `--durability fsync` in docs/guide/volumes.md. A failover keeps all changes
 * before the last sync, and a beginning of the rest, in whichever files and databases they are.
 */

import type { FileCall, Folder } from './folder.ts';

/** Follows the calls of one tenure. */
export class FsyncPromise {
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

  /** Takes the next call. */
  onCall(call: FileCall): void {
    this.#previous = call;
  }
}

/** Returns null for a deleted file. */
function pathOf(call: FileCall, { names, handles }: Folder): string | null {
  if ('path' in call) return call.path;
  return names.entries().find(([, index]) => index === handles.get(call.handle))?.[0] ?? null;
}
