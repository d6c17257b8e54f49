/**
 * A replica takes only what its disk has room for, and otherwise stays behind. The journal must
 * hold an entry before the log takes it, and the state machine decides which entries it can apply.
 * `host/groups/room-wait.ts` leads a replica out of a shortage.
 */

import { must } from '../../base/pure/assert.ts';
import type { Entry, Index, Position } from '../raft/entry.ts';
import type { Applier } from './applier.ts';
import type { CoreMessage } from './core.ts';
import type { ReplicaOptions, ReplicaPort } from './options.ts';

/** A leader repeats what was refused within this time, so a longer silence ends the shortage. */
const REFUSAL_MS = 15_000;

/** The parts of a replica that `ReplicaRoom` uses. */
export interface ReplicaRoomParts extends Pick<ReplicaOptions, 'core' | 'machine' | 'clock'> {
  readonly port: Pick<ReplicaPort, 'admitsToLog' | 'schedule'>;
  readonly applier: Applier;
  /** Whether the state is intact, and no snapshot is about to replace it. */
  readonly isIntact: () => boolean;
  readonly onShortage: () => void;
}

/** The entries at the end of a log of which no transaction has been applied whole. */
export interface UnfinishedEntries {
  /** The last entry before them. */
  readonly after: Index;
  readonly bytes: number;
}

/** Whether one replica keeps up with its group, as far as disk space decides that. */
export class ReplicaRoom {
  readonly #parts: ReplicaRoomParts;
  /** The size of the append that the journal has refused. */
  #refused: { readonly bytes: number } | null = null;
  /** The last call of `onRefusal`, with the end of the log at that time. */
  #refusal: { readonly last: Index; readonly at: number } | null = null;
  /** The highest commit index that the replica has learnt of while it was short. */
  #missedCommit: Index = 0;

  constructor(parts: ReplicaRoomParts) {
    this.#parts = parts;
  }

  /** Whether the replica's data stands still, for lack of room. */
  get isShort(): boolean {
    return this.#refused !== null || this.cannotApply;
  }

  /** Whether any lack of room keeps the replica from being a copy. */
  get isBehind(): boolean {
    const { core, machine, applier } = this.#parts;
    // A state machine that is not open applies nothing.
    const reached = machine.room === undefined ? core.commit : applier.applied;
    // A replica that goes on may run out of room again before it has caught up.
    const isCatchingUp = reached < this.#missedCommit;
    return this.isShort || isCatchingUp || this.isRefusing || this.givenUpEnd !== null;
  }

  /** Whether `onRefusal` was called lately, and the log has not grown since. */
  get isRefusing(): boolean {
    const { core, clock } = this.#parts;
    const refusal = this.#refusal;
    return refusal?.last === core.last && clock.now() < refusal.at + REFUSAL_MS;
  }

  /**
   * Call it when blobs, a snapshot or entries were refused for the room of something else.
   * `commit` is the index up to which the refused message shows the log to be committed.
   */
  onRefusal(commit: Index): void {
    const { core, clock } = this.#parts;
    this.#onMissed(commit);
    this.#refusal = { last: core.last, at: clock.now() };
    // The entries of an unfinished transaction may have the room that is missing.
    if (core.role !== 'leader' && this.unfinished !== null) this.#parts.onShortage();
  }

  /** See `Raft.givenUpEnd`. */
  get givenUpEnd(): Position | null {
    const { core } = this.#parts;
    return core.protocol === 'raft' ? core.givenUpEnd : null;
  }

  /** Whether the state machine waits for room. */
  get cannotApply(): boolean {
    return this.#parts.machine.room?.isWaiting === true;
  }

  /** Returns null if the state machine has applied all that it can of the log. */
  get unfinished(): UnfinishedEntries | null {
    const { core, machine, isIntact } = this.#parts;
    const { room } = machine;
    if (room === undefined || !isIntact()) return null;
    if (!room.isWaiting && machine.hasUnfinished !== true) return null;
    const after = room.completeIndex;
    if (after < core.first - 1 || after >= core.last) return null;
    return { after, bytes: core.logBytes(after) };
  }

  /** Whether the core may get a message. A leader repeats the entries that get no reply. */
  admits(message: CoreMessage): boolean {
    if (message.kind !== 'append' && message.kind !== 'forward') return true;
    const isAdmitted = this.#admitsEntries(message.entries);
    if (!isAdmitted && message.kind === 'append') this.#onMissed(message.commit);
    return isAdmitted;
  }

  /** Goes on as far as the disk has room again. @throws {QuorliteError} `disk` */
  retry(): void {
    const { core, machine, applier, port, isIntact } = this.#parts;
    const refused = this.#refused;
    if (this.isShort) this.#onMissed(core.commit);
    if (refused !== null && port.admitsToLog?.(refused.bytes) !== false) this.#refused = null;
    if (this.cannotApply && isIntact() && machine.room?.resume() === true)
      applier.resume(machine.applied);
    port.schedule();
  }

  /**
   * Removes the `unfinished` entries from the memory and the state. The journal must be told in the
   * same turn, and a majority of the other voters must have applied them.
   */
  giveUp({ after, bytes }: UnfinishedEntries): void {
    const { core, machine, applier, port } = this.#parts;
    must(machine.room, () => 'Only a state machine that counts its room gives up').giveUp(bytes);
    must(core.protocol === 'raft' ? core : null, () => 'A chain keeps its log').giveUpAfter(after);
    this.#refused = null;
    applier.resume(after);
    port.schedule();
  }

  #onMissed(commit: Index): void {
    this.#missedCommit = Math.max(this.#missedCommit, commit);
  }

  #admitsEntries(entries: readonly Entry[]): boolean {
    // A reply to a bare probe would make the leader send a whole window in vain.
    if (entries.length === 0) return !this.isShort;
    const bytes = commandBytesOf(entries);
    // A new leader needs its first entry on a majority before it serves reads.
    if (bytes === 0) return true;
    if (this.cannotApply) return false;
    if (this.#parts.port.admitsToLog?.(bytes) !== false) {
      this.#refused = null;
      return true;
    }
    this.#refused = { bytes };
    this.#parts.onShortage();
    return false;
  }
}

function commandBytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { kind, data } of entries) if (kind === 'normal') bytes += data.length;
  return bytes;
}
