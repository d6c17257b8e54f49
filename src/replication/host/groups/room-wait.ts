/**
 * Leads a replica out of a lack of disk space. The replica goes on as soon as there is room.
 *
 * A transaction takes its size twice: in the journal, and in pages. A snapshot takes it once. So a
 * replica that is stuck in a large transaction gives up those entries, and asks for a snapshot.
 * That is safe only if a majority of the other voters has applied more than the replica has, and
 * all that its log holds. Of several replicas that give up, the one that has applied the most then
 * relies on none of the others. A witness does not count, because it may have dropped the entries.
 *
 * The log has deletions only behind the writes that do not fit. So a replica that has given up
 * nothing asks for a snapshot too, which the leader sends if its state has shrunk to half or less.
 */

import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { Scope } from '../../../base/system/scope.ts';
import { isWitnessIn } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import { hasQuorum } from '../../raft/quorum.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { NodePorts } from '../node-ports.ts';
import { decodePong } from '../pong.ts';
import type { SnapshotTraffic } from '../snapshots/snapshot-traffic.ts';

const LOOK_MS = 250;

/** A shorter lack often ends by itself, through a checkpoint or the deletion of history. */
const PATIENCE_MS = 3000;

/** The other nodes are asked this often, for their positions or for a snapshot. */
const ASK_MS = 2000;

/** The journal's files take a moment to leave the disk, so this has time for three requests. */
const SNAPSHOT_FIRST_MS = 5000;

/** What a `RoomWait` uses. */
export interface RoomWaitParts extends Pick<
  NodePorts,
  'clock' | 'logger' | 'calls' | 'journal' | 'stateGuard'
> {
  readonly self: NodeId;
  readonly replica: Replica;
  readonly snapshots: Pick<SnapshotTraffic, 'askForCopy' | 'askForSmallerCopy'>;
  readonly fatal: (error: Error) => void;
}

/** One shortage of one replica, from its beginning to its end. */
export class RoomWait {
  readonly #parts: RoomWaitParts;
  readonly #scope: Scope;
  readonly #beganAt: number;
  /** What each other voter has last said that it has applied. */
  readonly #applied = new Map<NodeId, Index>();
  #askAt = 0;
  #hasGivenUp = false;
  /** Until this time, the replica does not return to the log, so that a snapshot can begin. */
  #retryAt = 0;

  constructor(parts: RoomWaitParts) {
    this.#parts = parts;
    this.#scope = new Scope(parts);
    this.#beganAt = parts.clock.now();
    this.#scope.every(LOOK_MS, () => this.#look());
  }

  get isOver(): boolean {
    return this.#scope.isStopped;
  }

  close(): void {
    this.#scope.stop();
  }

  #look(): void {
    const { clock, replica, journal, snapshots, stateGuard, fatal } = this.#parts;
    const now = clock.now();
    try {
      if (now >= this.#retryAt) replica.room.retry();
    } catch (error) {
      return fatal(QuorliteError.from(error, 'disk'));
    }
    if (replica.room.isShort) stateGuard?.().onNoRoom(replica.group);
    else if (!replica.room.isRefusing) return this.close();
    if (now - this.#beganAt < PATIENCE_MS) return;
    // The journal deletes its files only in order, and older ones precede those that were freed.
    if (this.#hasGivenUp) journal.shrink?.();
    else this.#giveUpIfSafe();
    if (now < this.#askAt) return;
    this.#askAt = now + ASK_MS;
    if (this.#hasGivenUp) return snapshots.askForCopy(replica.applied + 1);
    if (this.#mayGiveUp) this.#askVoters();
    if (replica.room.isShort && !replica.isChain) snapshots.askForSmallerCopy();
  }

  get #mayGiveUp(): boolean {
    const { replica, journal } = this.#parts;
    if (replica.isChain || replica.isLeader || journal.segmentBytes === undefined) return false;
    // A shorter end of the log frees no file of the journal.
    return (replica.room.unfinished?.bytes ?? 0) >= journal.segmentBytes;
  }

  #askVoters(): void {
    const { calls, replica, self } = this.#parts;
    const { config } = replica.core;
    const question = { group: replica.group, topic: TOPIC.ping, body: NO_BYTES, timeoutMs: ASK_MS };
    this.#applied.clear();
    for (const { id } of config.members) {
      if (id === self || isWitnessIn(config, id)) continue;
      calls.call(id, question, (result) => {
        const appliedIndex = result.ok ? decodePong(result.body).appliedIndex : undefined;
        if (appliedIndex !== undefined) this.#applied.set(id, appliedIndex);
      });
    }
  }

  #giveUpIfSafe(): void {
    const { replica, journal, logger, stateGuard } = this.#parts;
    const { core, group, room } = replica;
    const { unfinished } = room;
    if (unfinished === null || !this.#mayGiveUp || !core.isSettled) return;
    const needed = Math.max(core.last, replica.applied + 1);
    if (!hasQuorum(core.config, (id) => (this.#applied.get(id) ?? 0) >= needed)) return;
    if (stateGuard?.().mayGiveUp(group, unfinished.after) === false) return;
    const text = 'This node lacks the disk space for a large transaction, and will take a snapshot';
    logger.warn?.(text, { group, bytes: unfinished.bytes });
    room.giveUp(unfinished);
    journal.giveUpAfter?.(group, unfinished.after, room.givenUpEnd);
    journal.flush();
    this.#hasGivenUp = true;
    this.#askAt = 0;
    this.#retryAt = this.#parts.clock.now() + SNAPSHOT_FIRST_MS;
  }
}
