/**
 * The messages that have arrived since an update began. They are held until all updates have ended,
 * so that one transaction has the whole of each. A program may never end its update, so the table
 * `PATIENCE` limits the hold. Nothing here does I/O.
 */

import {
  type CommitStamp,
  type DatabaseToken,
  type FolderChange,
  type InodeNumber,
  type Message,
  PAGE_BYTES,
  PIECE_BYTES,
  type UpdateKind,
  type UpdateMessage,
} from '../../volume/core/protocol.ts';
import { xattrBytesOf } from '../../volume/core/xattrs.ts';
import { BLOCK_BYTES } from './folder-schema.ts';
import type { NumberedPage } from './page-parts.ts';

/** A commit with the pages of all its parts. */
export interface WholeCommit {
  readonly kind: 'commit';
  readonly token: DatabaseToken;
  readonly stamp: CommitStamp;
  readonly pages: readonly NumberedPage[];
}

/** What takes one transaction, unless it is joined with others. */
export type VolumeChange = WholeCommit | Exclude<Message, { kind: 'commit' | 'notice' | 'update' }>;

/** A hold ends when its updates have not written for `pauseMs`, or after `totalMs`. */
interface HoldLimits {
  readonly pauseMs: number;
  readonly totalMs: number;
}

/** The limits while nothing waits for the held messages, and once a call or an answer does. */
interface Patience {
  readonly unawaited: HoldLimits;
  readonly awaited: HoldLimits;
  readonly folderBytes: number;
}

/** A batch of this size does not linger, so an upload is replicated while it is written. */
export const EARLY_BYTES = 262_144;

/** With one more write, a request stays below what a node with the least memory accepts. */
const FOLDER_BYTES_MAX = 8 * PIECE_BYTES;

/** The cluster stores the reply to a transaction, for a retry, only if it is short. */
const STATEMENTS_MAX = 800;

/** Each message takes memory, however few bytes it writes. */
const MESSAGES_MAX = 65_536;

const LONG = { pauseMs: 250, totalMs: 2000 };
const BRIEF = { pauseMs: 25, totalMs: 250 };
const NONE = { pauseMs: 0, totalMs: 0 };

/** Uploads and storage engines are always in an update, so only a rewrite may delay other calls. */
const PATIENCE: Readonly<Record<UpdateKind, Patience>> = {
  creation: { unawaited: LONG, awaited: NONE, folderBytes: EARLY_BYTES },
  patch: { unawaited: LONG, awaited: NONE, folderBytes: FOLDER_BYTES_MAX },
  rewrite: { unawaited: LONG, awaited: BRIEF, folderBytes: FOLDER_BYTES_MAX },
};

/** An update that has not ended. `pages` are its commits, if its file is a database. */
interface OpenUpdate {
  kind: UpdateKind;
  token: DatabaseToken | null;
  writtenMs: number;
  readonly pages: WholeCommit[];
}

/** One hold. Each method gets the time of its call. */
export class HeldUpdates {
  readonly #commitBytesMax: number;
  readonly #open = new Map<InodeNumber, OpenUpdate>();
  #changes: VolumeChange[] = [];
  /** The pages whose writes have returned without a sync. */
  readonly #unsynced = new Set<VolumeChange>();
  /** The commits whose calls are still waiting. No later change can depend on them. */
  readonly #unreturned = new Set<VolumeChange>();
  /** Where the last write to each file has ended. A write from there needs no new statement. */
  readonly #ends = new Map<InodeNumber, number>();
  readonly #size = { folderBytes: 0, commitBytes: 0, statements: 0 };
  #state: { readonly kind: 'unawaited' | 'awaited'; readonly sinceMs: number };
  #overwrites = false;

  constructor({ nowMs, commitBytesMax }: { nowMs: number; commitBytesMax: number }) {
    this.#state = { kind: 'unawaited', sinceMs: nowMs };
    this.#commitBytesMax = commitBytesMax;
  }

  /** The time at which the hold ends, unless another message comes. */
  get deadlineMs(): number {
    const { folderBytes, commitBytes, statements } = this.#size;
    const isFull =
      commitBytes > this.#commitBytesMax ||
      statements > STATEMENTS_MAX ||
      this.#changes.length > MESSAGES_MAX;
    let deadlineMs = -Infinity;
    for (const { kind, writtenMs } of this.#open.values()) {
      if (isFull || folderBytes > PATIENCE[kind].folderBytes) continue;
      const { pauseMs, totalMs } = PATIENCE[kind][this.#state.kind];
      const ownMs = Math.min(writtenMs + pauseMs, this.#state.sinceMs + totalMs);
      deadlineMs = Math.max(deadlineMs, ownMs);
    }
    return deadlineMs;
  }

  /** The held changes, in order. */
  get changes(): readonly VolumeChange[] {
    return this.#changes;
  }

  onUpdate({ ino, state, token }: UpdateMessage, nowMs: number): void {
    const pages = this.#open.get(ino)?.pages ?? [];
    if (state === 'synced') this.#moveToEnd(pages);
    if (state === 'synced' || state === 'ended') return void this.#open.delete(ino);
    this.#open.set(ino, { kind: state, token, writtenMs: nowMs, pages });
    this.#overwrites ||= state !== 'creation';
  }

  add(change: VolumeChange, nowMs: number): void {
    if (change.kind === 'changes') for (const one of change.changes) this.#count(one, nowMs);
    if (change.kind === 'fill') this.#size.commitBytes += change.data.length;
    if (change.kind === 'commit') this.#countCommit(change);
    // Another program's commit would divide a save, so the rest of the save goes before it.
    const mayOvertake = change.kind === 'changes' && keepsDatabases(change);
    const before = this.#changes.findLastIndex((one) => !mayOvertake || !this.#unreturned.has(one));
    this.#changes.splice(before + 1, 0, change);
  }

  /** A call or an answer waits for the held changes. */
  onAwaited(nowMs: number): void {
    if (this.#state.kind === 'unawaited') this.#state = { kind: 'awaited', sinceMs: nowMs };
  }

  /** Calls wait on this volume, so the call of each commit returns only after the hold. */
  onCallWaiting(): void {
    for (const change of this.#changes.toReversed()) {
      if (change.kind !== 'commit' || this.#unsynced.has(change)) return;
      this.#unreturned.add(change);
    }
  }

  /** The mount has waited for the store for `ms`, during which no update could go on. */
  onBlocked(ms: number): void {
    for (const update of this.#open.values()) update.writtenMs += ms;
  }

  /** Joins the changes. `isDivided` says that a transaction may end in the middle of an update. */
  transactions(): { readonly joined: readonly VolumeChange[]; readonly isDivided: boolean } {
    const runs: VolumeChange[][] = [];
    for (const change of this.#changes) {
      const run = runs.at(-1);
      if (run !== undefined && canJoin(run[0] as VolumeChange, change)) run.push(change);
      else runs.push([change]);
    }
    const mayBeHalf = this.#open.size > 0 || runs.length > 1;
    // A part of a new file destroys nothing, and is not worth delaying another call.
    const isStalled = this.#open.size > 0 && this.#state.kind === 'unawaited';
    return { joined: runs.map(join), isDivided: isStalled || (mayBeHalf && this.#overwrites) };
  }

  /** A commit without a journal happens at its sync, so nothing has depended on its pages. */
  #moveToEnd(pages: readonly WholeCommit[]): void {
    const [first] = pages;
    if (first === undefined) return;
    const own = new Set<VolumeChange>(pages);
    const mayPass = (one: VolumeChange): boolean =>
      one.kind === 'commit' ? own.has(one) || one.token !== first.token : keepsDatabases(one);
    if (!this.#changes.slice(this.#changes.indexOf(first)).every(mayPass)) return;
    this.#changes = [...this.#changes.filter((one) => !own.has(one)), join(pages)];
  }

  #countCommit(commit: WholeCommit): void {
    this.#size.commitBytes += commit.pages.length * PAGE_BYTES;
    const update = this.#open.values().find(({ token }) => token === commit.token);
    if (update === undefined) return;
    update.pages.push(commit);
    this.#unsynced.add(commit);
  }

  /** Adds at least the statements that `FolderBatch` needs for a change. */
  #count(change: FolderChange, nowMs: number): void {
    const size = this.#size;
    size.folderBytes += bytesOfChange(change);
    if (change.kind === 'inode') {
      if (this.#ends.has(change.inode.ino)) return;
      this.#ends.set(change.inode.ino, Infinity);
      size.statements++;
    } else if (change.kind === 'write') {
      const { ino, position, data } = change;
      size.statements += data.length / BLOCK_BYTES + (this.#ends.get(ino) === position ? 0 : 4);
      this.#ends.set(ino, position + data.length);
      const update = this.#open.get(ino);
      if (update !== undefined) update.writtenMs = nowMs;
    } else size.statements += 3;
  }
}

/** Returns the length of the content or the extended attributes in a change. */
export function bytesOfChange(change: FolderChange): number {
  if (change.kind === 'xattrs') return xattrBytesOf(change.xattrs);
  return change.kind === 'write' ? change.data.length : 0;
}

/** Whether a change is of the folder, and means nothing for any database. */
function keepsDatabases(change: VolumeChange): boolean {
  const isPlain = (one: FolderChange): boolean =>
    one.kind === 'inode' ? one.inode.database === null : one.kind !== 'release';
  return change.kind === 'changes' && change.changes.every(isPlain);
}

function canJoin(left: VolumeChange, right: VolumeChange): boolean {
  if (left.kind === 'commit' && right.kind === 'commit') return left.token === right.token;
  return left.kind === 'changes' && right.kind === 'changes';
}

/** Returns one change with the effect of several that can be joined. */
function join(run: readonly VolumeChange[]): VolumeChange {
  const last = run.at(-1) as VolumeChange;
  if (last.kind === 'commit')
    return { ...last, pages: run.flatMap((one) => (one as typeof last).pages) };
  if (last.kind === 'changes')
    return { ...last, changes: run.flatMap((one) => (one as typeof last).changes) };
  return last;
}
