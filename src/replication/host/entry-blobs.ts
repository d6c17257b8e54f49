/**
 * An entry or a snapshot may name data that lies beside the log: its *blobs*. A node takes
 * neither before it has stored those. Only the appends of that one group wait meanwhile, as they
 * would in a slow network. Heartbeats, votes and the journal go on.
 */

import type { Clock } from '../../base/pure/clock.ts';
import { hasCode, messageOf } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { type Logger, LogLimit } from '../../base/pure/logger.ts';
import { isOperational } from '../../base/system/failures.ts';
import { Scope } from '../../base/system/scope.ts';
import type { Entry, Index } from '../raft/entry.ts';
import type { Append } from '../raft/message.ts';
import type { Replica } from '../replica/replica.ts';

/** The store of blobs. Its failures are of the type `QuorliteError`. */
export interface EntryBlobs {
  /** Whether the disk needs the space of the blobs that only a log keeps. */
  readonly isShortOfSpace: boolean;
  /** Whether the entries of a group may have blobs. Only then are the other methods used. */
  mayHave(group: GroupId): boolean;
  /** Returns null if the entries may enter the log now. Otherwise wait, and then ask again. */
  fetchForEntries(group: GroupId, entries: readonly Entry[]): Promise<void> | null;
  /** Stores the blobs of a snapshot file, and keeps them until the result is disposed. */
  fetchForSnapshot(group: GroupId, path: string): Promise<Disposable>;
  /** Returns how much `fetchForSnapshot` would add to the disk. */
  missingBytesOf(group: GroupId, path: string): Promise<number>;
  /** Returns the size of the blobs that an entry adds. */
  bytesOf(entry: Entry): number;
  /** Returns a count that grows while blobs of the group arrive. */
  writtenBytes(group: GroupId): number;
  /** Called with the applied entries that are about to leave the log. */
  onCompacted(group: GroupId, entries: readonly Entry[]): void;
  /** Called when a snapshot has replaced the log of a group. */
  onReplaced(group: GroupId): void;
}

/** The dependencies of `HeldAppends`. */
export interface HeldAppendsParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly entryBlobs: () => Pick<EntryBlobs, 'mayHave' | 'fetchForEntries'>;
  readonly deliver: (replica: Replica, append: Append) => void;
  readonly onNoRoom?: (group: GroupId, commit: Index) => void;
}

/** Further appends are lost. A leader that gets no reply repeats them. */
const HELD_MAX = 64;

const LOG_MS = 60_000;

/** The appends that wait for blobs, or behind one that does. */
export class HeldAppends {
  readonly #parts: HeldAppendsParts;
  readonly #scope: Scope;
  readonly #logLimit: LogLimit;
  /** The appends in a queue are of one term. */
  readonly #queues = new Map<Replica, Append[]>();

  constructor(parts: HeldAppendsParts) {
    this.#parts = parts;
    this.#scope = new Scope(parts);
    this.#logLimit = new LogLimit(parts.clock, LOG_MS);
  }

  /** Delivers an append, now if it lacks nothing. */
  take(replica: Replica, append: Append): void {
    const { entryBlobs, deliver } = this.#parts;
    if (!entryBlobs().mayHave(replica.group)) return deliver(replica, append);
    const queue = this.#queues.get(replica) ?? [];
    const term = queue[0]?.term ?? -1;
    if (append.term > term) void this.#drain(replica, [append]);
    else if (append.term === term && queue.length < HELD_MAX) queue.push(append);
  }

  /** Drops the appends of a node. Delivered late, they would make a dead leader seem alive. */
  onDisconnected(peer: NodeId): void {
    for (const [replica, [first]] of this.#queues)
      if (first?.from === peer) this.#queues.delete(replica);
  }

  async #drain(replica: Replica, queue: Append[]): Promise<void> {
    const isCurrent = (): boolean => this.#queues.get(replica) === queue;
    this.#queues.set(replica, queue);
    for (let [next] = queue; next !== undefined; [next] = queue) {
      if (!isCurrent() || replica.isClosed) break;
      try {
        const fetching = this.#fetchFor(replica, next);
        if (fetching !== null) {
          await fetching;
          continue;
        }
      } catch (error) {
        if (isCurrent() && !replica.isClosed) this.#report(replica.group, next, error);
        break;
      }
      queue.shift();
      this.#parts.deliver(replica, next);
    }
    if (isCurrent()) this.#queues.delete(replica);
  }

  #fetchFor({ group, core }: Replica, { term, previous, entries }: Append): Promise<void> | null {
    // The core stores nothing of a former leader's append, or of one behind a gap.
    if (term < core.currentTerm || previous.index > core.last) return null;
    const fresh = entries.filter(({ index }) => index > core.commit);
    return this.#parts.entryBlobs().fetchForEntries(group, fresh);
  }

  #report(group: GroupId, refused: Append, error: unknown): void {
    const isExpected = this.#scope.expect(error, isOperational);
    if (hasCode(error, 'disk-full')) this.#parts.onNoRoom?.(group, refused.commit);
    if (!isExpected || !this.#logLimit.allows(String(group))) return;
    const text = 'This node falls behind, because it cannot store the contents of files';
    this.#parts.logger.warn?.(text, { group, reason: messageOf(error) });
  }
}
