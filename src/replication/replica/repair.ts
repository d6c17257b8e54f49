import { QuorliteError } from '../../base/pure/errors.ts';
import type { SnapshotMark, Write } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import type { Applier } from './applier.ts';
import type { Compaction } from './compaction.ts';
import type { ReplicaOptions } from './options.ts';

/** The parts of a replica that `Repair` uses. */
export interface RepairParts extends Pick<ReplicaOptions, 'group' | 'core' | 'machine' | 'port'> {
  readonly applier: Applier;
  readonly compaction: Compaction;
  readonly isClosed: () => boolean;
  /** Tells the consensus core whether this node can lead. */
  readonly updateFitness: () => void;
  /** Continues after the database was replaced or repaired, as of the entry `applied`. */
  readonly onReplaced: (applied: Index) => void;
}

/** Stops the use of a database that is damaged or too old, and replaces it by a snapshot. */
export class Repair {
  readonly #parts: RepairParts;
  #damaged = false;
  #installed: { ticket: number | null; readonly done: (accepted: boolean) => void } | null = null;

  constructor(parts: RepairParts) {
    this.#parts = parts;
  }

  /** Whether the database is damaged. If so, it is neither read nor updated until repaired. */
  get damaged(): boolean {
    return this.#damaged;
  }

  /** The index of the oldest snapshot that is being sent to another node, or Infinity. */
  get oldestSent(): Index {
    return this.#parts.compaction.oldestPin;
  }

  /** Whether snapshots that are being sent keep too much of the log. */
  get isLogOverlong(): boolean {
    return this.#parts.compaction.isOverlong;
  }

  /** Whether the database is intact, and no snapshot is being installed. */
  get isIdle(): boolean {
    return !this.#damaged && this.#installed === null;
  }

  /**
   * Resets the log to start after a received snapshot, and stops applying entries. Calls
   * `done(true)` once the reset is durable; the caller must then load the snapshot with
   * `replaceState`. If this node does not need the snapshot, only calls `done(false)`.
   */
  install(mark: SnapshotMark, done: (accepted: boolean) => void): void {
    if (!this.#parts.core.snapshotReceived(mark)) {
      done(false);
      return;
    }
    this.#parts.applier.pause();
    this.#installed = { ticket: null, done };
    this.#parts.port.schedule();
  }

  /** Stops applying entries until `release` or `replaceState` is called. */
  hold(): void {
    this.#parts.applier.pause();
  }

  /** Resumes applying entries after `hold`, unless the database is damaged. */
  release(): void {
    if (this.#damaged) return;
    const { applied } = this.#parts.machine;
    if (applied < this.#parts.core.first - 1) this.#failOnDamage();
    else this.#parts.applier.resume(applied);
    this.#parts.port.schedule();
  }

  /**
   * Replaces the database with the snapshot file at `path`, either to catch up with the leader or
   * to repair damage. Log entries after the snapshot's index are then applied again.
   */
  replaceState(path: string, done: (applied: Index) => void): void {
    this.#parts.applier.pause();
    this.#parts.compaction.paused = true;
    this.#parts.machine.restore(path, (applied) => {
      if (this.#parts.isClosed()) return;
      this.#continueAt(applied);
      done(applied);
      this.#parts.port.schedule();
    });
  }

  /**
   * Uses a damaged database again after a repair in place. `resume` returns whether its machine can
   * go on. A member of a chain always waits for a snapshot.
   */
  onRepaired(resume: () => boolean): void {
    const { core, machine, applier } = this.#parts;
    if (!this.#damaged || this.#installed !== null || this.#parts.isClosed()) return;
    // The files may have changed while the machine was closed.
    const fitsLog = machine.applied === applier.applied && machine.applied >= core.first - 1;
    if (core.protocol !== 'raft' || !fitsLog || !resume()) return;
    this.#continueAt(machine.applied);
    this.#parts.port.schedule();
  }

  /** Stops using the damaged database, and requests a snapshot to replace it. */
  onDamaged(): void {
    // A single-node group has no other copy to repair from. Keep running, because only the
    // statements that need the damaged page will fail.
    if (this.#parts.core.config.members.length !== 1) this.#awaitRepair();
  }

  /** Handles damage that was found while applying an entry, which a lone member cannot skip. */
  onDamagedEntry(): void {
    const { core, group } = this.#parts;
    // Group 0 lists the others, and the archive lacks its pages.
    const mayResume = core.protocol === 'raft' && group !== 0;
    if (core.config.members.length === 1 && !mayResume) this.#failOnDamage();
    else this.#awaitRepair();
  }

  /** Call with each write to the journal. */
  onWrite({ installed, ticket }: Write): void {
    if (installed !== null && this.#installed !== null) this.#installed.ticket = ticket;
  }

  /** Call when the journal's writes up to `ticket` are durable. */
  onDurable(ticket: number): void {
    const installed = this.#installed;
    if (installed === null || installed.ticket === null || installed.ticket > ticket) return;
    this.#installed = null;
    installed.done(true);
  }

  #awaitRepair(): void {
    if (this.#damaged || this.#parts.isClosed()) return;
    this.#damaged = true;
    this.#parts.applier.pause();
    this.#parts.compaction.paused = true;
    this.#parts.updateFitness();
    this.#parts.port.onDamaged();
    this.#parts.port.schedule();
  }

  #continueAt(applied: Index): void {
    this.#damaged = false;
    this.#parts.compaction.paused = false;
    this.#parts.onReplaced(applied);
  }

  #failOnDamage(): void {
    const text = 'its database is damaged, and no other node has a copy. Load a backup';
    this.#parts.port.fatal(
      new QuorliteError('corrupt', `Cannot open Raft group ${this.#parts.group}: ${text}`),
    );
  }
}
