/**
 * The messages that have arrived since an update began. They are held until all updates have ended,
 * so that one transaction has the whole of each. A program may never end its update, so the table
 * `PATIENCE` limits the hold. Nothing here does I/O.
 *
 * Only a joint batch spans databases, so what another thread does during a rewrite may divide it.
 * The rewrite therefore takes effect at its last change. Each thread's changes keep their order.
 */

import {
  type CommitStamp,
  type DatabaseToken,
  type InodeNumber,
  isRewrite,
  type Message,
  type MetadataChange,
  PAGE_BYTES,
  PIECE_BYTES,
  type UpdateKind,
  type UpdateMessage,
} from '../core/protocol.ts';
import { xattrBytesOf } from '../core/xattrs.ts';
import { concernsDatabase, CTIME_BYTES } from '../tables/metadata-batch.ts';
import { BLOCK_BYTES } from '../tables/metadata-schema.ts';
import type { NumberedPage } from '../tables/page-parts.ts';
import type { StagedCommit } from '../tables/staged-commit.ts';

/** A commit with the pages of all its parts. */
export interface WholeCommit {
  readonly kind: 'commit';
  readonly token: DatabaseToken;
  readonly stamp: CommitStamp;
  readonly pages: readonly NumberedPage[];
}

/** A commit whose pages a majority has already. */
export interface DecidedCommit extends Pick<WholeCommit, 'token' | 'stamp'> {
  readonly kind: 'staged';
  readonly staged: StagedCommit;
}

/** What takes one transaction, unless it is joined with others. */
export type VolumeChange =
  | WholeCommit
  | DecidedCommit
  | Exclude<Message, { kind: 'commit' | 'notice' | 'update' }>;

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

/** A longer new file is not held, so an upload is replicated while it is written. */
const EARLY_BYTES = 262_144;

/** With one more write, a request stays below what a node with the least memory accepts. */
const METADATA_BYTES_MAX = 8 * PIECE_BYTES;

/** The cluster stores the reply to a transaction, for a retry, only if it is short. */
const STATEMENTS_MAX = 800;

/** Each message takes memory, however few bytes it writes. */
const MESSAGES_MAX = 65_536;

/** A flush ends its update much sooner, unless it is stuck. */
const FLUSH = { pauseMs: 2000, totalMs: 2000 };
const LONG = { pauseMs: 500, totalMs: 2000 };
const MEDIUM = { pauseMs: 200, totalMs: 1000 };
const BRIEF = { pauseMs: 50, totalMs: 500 };
const NONE = { pauseMs: 0, totalMs: 0 };

/** Uploads and storage engines are always in an update, so only a rewrite may delay other calls. */
const PATIENCE: Readonly<Record<UpdateKind, Patience>> = {
  creation: { unawaited: MEDIUM, awaited: NONE, folderBytes: EARLY_BYTES },
  patch: { unawaited: MEDIUM, awaited: NONE, folderBytes: METADATA_BYTES_MAX },
  rewrite: { unawaited: LONG, awaited: MEDIUM, folderBytes: METADATA_BYTES_MAX },
  'open-ended': { unawaited: MEDIUM, awaited: BRIEF, folderBytes: METADATA_BYTES_MAX },
  mappings: { unawaited: FLUSH, awaited: FLUSH, folderBytes: METADATA_BYTES_MAX },
};

/** An update that has not ended. */
interface OpenUpdate {
  readonly ino: InodeNumber;
  kind: UpdateKind;
  token: DatabaseToken | null;
  writtenMs: number;
  /** The changes of a rewrite. Each interruption begins a new list. */
  parts: VolumeChange[][];
}

/** One hold. It has its own time, which passes only by `advance`. */
export class HeldUpdates {
  readonly #commitBytesMax: number;
  readonly #open = new Map<InodeNumber, OpenUpdate>();
  readonly #ended: OpenUpdate[] = [];
  #changes: VolumeChange[] = [];
  /** The pages whose writes have returned without a sync. */
  readonly #unsynced = new Set<VolumeChange>();
  /** The commits whose calls are still waiting. No later change can depend on them. */
  readonly #unreturned = new Set<VolumeChange>();
  /** Where the last write to each file has ended. A write from there needs no new statement. */
  readonly #ends = new Map<InodeNumber, number>();
  readonly #size = { folderBytes: 0, commitBytes: 0, statements: 0 };
  #state: { readonly kind: 'unawaited' | 'awaited'; readonly sinceMs: number } = {
    kind: 'unawaited',
    sinceMs: 0,
  };
  #nowMs = 0;
  #overwrites = false;
  #divisions = 0;

  constructor(commitBytesMax: number) {
    this.#commitBytesMax = commitBytesMax;
  }

  /** Whether all updates have ended, or have reached a limit. */
  get isDue(): boolean {
    const { folderBytes, commitBytes, statements } = this.#size;
    const isFull =
      commitBytes > this.#commitBytesMax ||
      statements > STATEMENTS_MAX ||
      this.#changes.length > MESSAGES_MAX;
    if (isFull) return true;
    return this.#open.values().every(({ kind, writtenMs }) => {
      const { pauseMs, totalMs } = PATIENCE[kind][this.#state.kind];
      const deadlineMs = Math.min(writtenMs + pauseMs, this.#state.sinceMs + totalMs);
      return deadlineMs <= this.#nowMs || folderBytes > PATIENCE[kind].folderBytes;
    });
  }

  get bytes(): number {
    return this.#size.folderBytes + this.#size.commitBytes;
  }

  /** How many transactions the changes need after the first, in their present order. */
  get divisions(): number {
    return this.#divisions;
  }

  /** The held changes, in order. */
  get changes(): readonly VolumeChange[] {
    return this.#changes;
  }

  /** Whether a held change is of a file. */
  concerns(ino: InodeNumber): boolean {
    return this.#changes.some((change) => concerns(change, { ino, token: null }));
  }

  onUpdate({ ino, state, token }: UpdateMessage): void {
    const update = this.#open.get(ino);
    if (state !== 'interrupted' && state !== 'ended' && state !== 'synced') {
      const parts = update?.parts ?? [[]];
      // Interruptions are reported only during a rewrite.
      if (!isRewrite(state)) parts.push([]);
      this.#open.set(ino, { ino, kind: state, token, writtenMs: this.#nowMs, parts });
      this.#overwrites ||= state !== 'creation';
    } else if (update !== undefined && state === 'interrupted') {
      update.parts.push([]);
      // Its own thread may be the one that waits.
      if (update.kind === 'rewrite') update.kind = 'open-ended';
    } else if (update !== undefined) {
      // A commit without a journal happens at its sync, so nothing has relied on its pages.
      if (state === 'synced' && update.token !== null) update.parts = [update.parts.flat()];
      this.#open.delete(ino);
      this.#ended.push(update);
    }
  }

  add(change: VolumeChange): void {
    if (change.kind === 'changes') for (const one of change.changes) this.#count(one);
    if (change.kind === 'fill') this.#size.commitBytes += change.data.length;
    if (change.kind === 'commit') this.#size.commitBytes += change.pages.length * PAGE_BYTES;
    const update = this.#open.values().find((one) => isRewrite(one.kind) && isPartOf(change, one));
    update?.parts.at(-1)?.push(change);
    if (update !== undefined && change.kind === 'commit') this.#unsynced.add(change);
    this.#insert(change, this.#placeOf(change));
  }

  /** A call or an answer waits for the held changes. */
  onAwaited(): void {
    if (this.#state.kind === 'unawaited') this.#state = { kind: 'awaited', sinceMs: this.#nowMs };
  }

  /** The call of the last commit returns only after the hold. Those of earlier ones may have. */
  onCommitWaiting(): void {
    const last = this.#changes.at(-1);
    if (last?.kind === 'commit' && !this.#unsynced.has(last)) this.#unreturned.add(last);
  }

  advance(ms: number): void {
    this.#nowMs += ms;
  }

  /** Joins the changes. `isDivided` says that a transaction may end in the middle of an update. */
  transactions(): { readonly joined: readonly VolumeChange[]; readonly isDivided: boolean } {
    for (const update of [...this.#ended, ...this.#open.values()])
      for (const part of update.parts) this.#gather(part, update);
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

  /** Returns the index of a new change: before the last commits, if it may survive without them. */
  #placeOf(change: VolumeChange): number {
    const all = this.#changes;
    if (change.kind !== 'changes' || !keepsDatabases(change)) return all.length;
    // A commit would divide a save, so the rest of the save goes before one that has not returned.
    return all.findLastIndex((one) => !this.#unreturned.has(one)) + 1;
  }

  #insert(change: VolumeChange, at: number): void {
    const all = this.#changes;
    this.#divisions -= divisionsBefore(all, at);
    all.splice(at, 0, change);
    this.#divisions += divisionsBefore(all, at) + divisionsBefore(all, at + 1);
  }

  /** Moves changes of a rewrite to their last one, unless others between them concern its file. */
  #gather(part: readonly VolumeChange[], update: OpenUpdate): void {
    if (part.length < 2) return;
    const all = this.#changes;
    const start = all.indexOf(part[0] as VolumeChange);
    const end = all.indexOf(part.at(-1) as VolumeChange, start) + 1;
    if (end - start === part.length) return;
    const own = new Set(part);
    const others = all.slice(start, end).filter((one) => !own.has(one));
    if (others.some((one) => concerns(one, update))) return;
    this.#changes = [...all.slice(0, start), ...others, ...part, ...all.slice(end)];
  }

  /** Adds at least the statements that `MetadataBatch` needs for a change. */
  #count(change: MetadataChange): void {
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
      if (update !== undefined) update.writtenMs = this.#nowMs;
    } else size.statements += 3;
  }
}

/** Returns the length of the content, the extended attributes or the ctimes in a change. */
export function bytesOfChange(change: MetadataChange): number {
  if (change.kind === 'ctimes') return change.ctimes.length * CTIME_BYTES;
  if (change.kind === 'xattrs') return xattrBytesOf(change.xattrs);
  return change.kind === 'write' ? change.data.length : 0;
}

/** Whether a change is of the metadata, and means nothing for any database. */
function keepsDatabases(change: VolumeChange): boolean {
  return change.kind === 'changes' && !change.changes.some(concernsDatabase);
}

function isPartOf(change: VolumeChange, { ino, token }: OpenUpdate): boolean {
  if (change.kind !== 'changes') return change.kind === 'commit' && change.token === token;
  return keepsDatabases(change) && change.changes.every((one) => inoOf(one) === ino);
}

function concerns(
  change: VolumeChange,
  { ino, token }: Pick<OpenUpdate, 'ino' | 'token'>,
): boolean {
  if (change.kind === 'changes') return change.changes.some((one) => inoOf(one) === ino);
  return change.token === token;
}

function inoOf(change: MetadataChange): InodeNumber | null {
  if (change.kind === 'inode') return change.inode.ino;
  return 'ino' in change ? change.ino : null;
}

function canJoin(left: VolumeChange, right: VolumeChange): boolean {
  if (left.kind === 'commit' && right.kind === 'commit') return left.token === right.token;
  return left.kind === 'changes' && right.kind === 'changes';
}

/** Returns 1 if the change at `at` follows one that it cannot join. */
function divisionsBefore(changes: readonly VolumeChange[], at: number): number {
  const left = changes[at - 1];
  const right = changes[at];
  return Number(left !== undefined && right !== undefined && !canJoin(left, right));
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
