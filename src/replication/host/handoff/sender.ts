/**
 * A witness that leads gives its handoff to a follower that is behind its log. The entries travel
 * as ordinary appends, so the follower checks them and fetches their blobs as always, and its
 * replies reach Raft. The next file follows when the follower has applied the last.
 */

import { runTask, type Task, type Wait } from '../../../base/disk/task.ts';
import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { LogLimit } from '../../../base/pure/logger.ts';
import { RetryPauses } from '../../../base/pure/polling.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Index } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';
import type { Append } from '../../raft/message.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { NodePorts } from '../node-ports.ts';
import { decodePong } from '../pong.ts';
import { type EntryRun, splitRun } from './file.ts';
import type { Handoff } from './handoff.ts';

/** The dependencies of a `HandoffSender`. */
export interface HandoffSenderParts extends Pick<NodePorts, 'calls' | 'transport'> {
  readonly handoff: Handoff;
  readonly replica: Replica;
  readonly scope: Scope;
  /** Sends the base as a snapshot, and reports the outcome to Raft. */
  readonly sendBase: (to: NodeId) => void;
}

const APPEND_BYTES = 65_536;

/** A follower that applies nothing for this long gets the rest of the file again. */
const SILENCE_MS = 5000;

const POLLING = { pauseMs: 2, pauseMsMax: 200 };

const LOG_MS = 600_000;

/** The transfers of one group. */
export class HandoffSender {
  readonly #parts: HandoffSenderParts;
  readonly #sending = new Set<NodeId>();
  readonly #closing = { cancelled: false };
  readonly #logLimit: LogLimit;

  constructor(parts: HandoffSenderParts) {
    this.#parts = parts;
    this.#logLimit = new LogLimit(parts.scope.clock, LOG_MS);
    parts.scope.onStop(() => (this.#closing.cancelled = true));
  }

  /** Starts a transfer, unless one to this follower is under way. */
  start(to: NodeId): void {
    const { replica, scope, sendBase } = this.#parts;
    if (this.#sending.has(to)) return;
    this.#sending.add(to);
    runTask(this.#transfer(to), this.#closing, ({ error, result }) => {
      if (error !== null && scope.expect(error, isOperational)) this.#warn(to, messageOf(error));
      scope.after(result === 'needs base' ? 0 : POLLING.pauseMsMax, () => {
        this.#sending.delete(to);
        if (result === 'needs base') sendBase(to);
        // Raft now probes at the start of its log, and asks again if the follower is still behind.
        else replica.snapshotStatus(to, true);
      });
    });
  }

  *#transfer(to: NodeId): Task<'needs base' | 'ended'> {
    const { handoff, replica, scope } = this.#parts;
    const { raft, group } = replica;
    let applied = yield* this.#askApplied(to);
    if (applied === null) return 'ended';
    if (applied < (handoff.baseOf(group)?.position.index ?? 0)) return 'needs base';
    scope.logger.debug?.('Sending the entries that this witness has kept', { group, node: to });
    while (raft.role === 'leader' && applied < raft.first - 1) {
      const from: Index = applied;
      const file = handoff.filesOf(group).find(({ through }) => through > from);
      // The follower may have more entries than it knows to be committed.
      const after: Index = Math.max(from, file?.after ?? raft.first - 1);
      const run = file === undefined ? null : handoff.read(file);
      if (run !== null) this.#send(to, run, after);
      const goal: Index = file?.through ?? after;
      const reached: Index | null = yield* this.#awaitApplied(to, goal);
      if (reached !== null && reached < after)
        this.#warn(to, 'this witness lacks them too. Run: quorlite status');
      if (reached === null || reached < goal) break;
      applied = reached;
    }
    return 'ended';
  }

  #send(to: NodeId, run: EntryRun, after: Index): void {
    const { replica, transport } = this.#parts;
    const { id: from, term, commit } = replica.raft.status();
    const envelope = { from, to, term, commit, readSequence: 0, sentAtMs: 0 };
    for (const part of splitRun(run, (entry) => entryBytes(entry) / APPEND_BYTES)) {
      if (part.previous.index + part.entries.length <= after) continue;
      const message: Append = { kind: 'append', ...envelope, ...part };
      transport.send(to, { kind: 'raft', group: replica.group, message });
    }
    transport.flush();
  }

  /** Returns the follower's index once it is `goal` or has stalled. Null if it does not answer. */
  *#awaitApplied(to: NodeId, goal: Index): Task<Index | null> {
    const { scope, replica } = this.#parts;
    const pauses = new RetryPauses(POLLING);
    const pause: Wait = (resume) => void scope.after(pauses.next(), () => resume(null));
    let last = { applied: 0, at: scope.clock.now() };
    while (scope.clock.now() - last.at < SILENCE_MS && last.applied < goal) {
      yield pause;
      const applied = replica.isLeader ? yield* this.#askApplied(to) : null;
      if (applied === null) return null;
      if (applied > last.applied) last = { applied, at: scope.clock.now() };
    }
    return last.applied;
  }

  *#askApplied(to: NodeId): Task<Index | null> {
    const { calls, replica } = this.#parts;
    const ping = { group: replica.group, topic: TOPIC.ping, body: NO_BYTES, timeoutMs: 20_000 };
    let applied: Index | null = null;
    yield (resume) => {
      calls.call(to, ping, (result) => {
        if (result.ok) applied = decodePong(result.body).appliedIndex ?? null;
        resume(null);
      });
    };
    return applied;
  }

  #warn(node: NodeId, reason: string): void {
    const { scope, replica } = this.#parts;
    if (!this.#logLimit.allows(node)) return;
    const fields = { group: replica.group, node, reason };
    scope.logger.warn?.('Cannot send a node the writes that it lacks', fields);
  }
}
