/**
 * The one place that decides whether a call waits until a majority has all changes so far. An
 * outage stops the application in a call that waits, so only the end of an update may wait.
 */

import { unreachable } from '../../base/pure/assert.ts';
import { hasBlocks } from './contents.ts';
import type { Inode } from './inode.ts';
import type { OpenFile } from './open-files.ts';

/** A call that may wait by its kind. Others, such as `write` and `ftruncate`, are `other`. */
export type WaitingCall =
  | { readonly kind: 'other' | 'name' }
  | { readonly kind: 'sync' | 'truncate by name'; readonly inode: Inode }
  | { readonly kind: 'attributes'; readonly inode: Inode; readonly isBeingWritten: boolean }
  | ({ readonly kind: 'close' } & Pick<OpenFile, 'inode' | 'state'>);

/** What a call has done. */
export interface CallEffects {
  /** Whether it has changed names, attributes or bytes in the store. */
  readonly hasChanges: boolean;
  /** Whether it may have completed a SQLite commit that has a journal or a WAL. */
  readonly hasCommit: boolean;
}

/** Whether a call may return only when a majority has all changes so far. */
export function mustWait(call: WaitingCall, { hasChanges, hasCommit }: CallEffects): boolean {
  if (hasCommit) return true;
  switch (call.kind) {
    case 'other':
      return false;
    case 'name':
      return hasChanges;
    case 'sync':
    case 'truncate by name':
      return call.inode.home === 'store';
    case 'attributes':
      return call.inode.home === 'store' && !call.isBeingWritten;
    case 'close':
      return call.inode.home === 'store' && closeWaits(call);
    default:
      return unreachable(call);
  }
}

function closeWaits({ state, inode }: Pick<OpenFile, 'inode' | 'state'>): boolean {
  // A shell closes one descriptor of an `emptied` file before its command writes to another.
  if (state === 'opened' || state === 'emptied') return false;
  // All commits of a database have waited, or its file is `written`.
  return state !== 'synced' || hasBlocks(inode);
}
