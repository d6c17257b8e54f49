import { must } from '../../../base/pure/assert.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import type { Machine, MachineRoom, SnapshotOutcome, SnapshotView } from '../../replica/machine.ts';

/** Opens the state machine wrapped by a `LateMachine`. On failure, `done` is never called. */
export type OpenMachine = (done: (machine: Machine) => void) => void;

/**
 * A state machine that is opened on first use. Until then, only its applied index is known and no
 * entry can be applied. The replica can still vote and append entries to its log.
 */
export class LateMachine implements Machine {
  /** The index of the last entry that the state machine has saved to disk, or null if unknown. */
  durable: Index | null;
  /** A replaceable callback for each batch of commands that is applied. */
  onCommit: (machine: Machine) => void = () => {};
  readonly #open: OpenMachine;
  #machine: Machine | null = null;
  #waiting: ((machine: Machine) => void)[] | null = null;
  #onFatal: (error: Error) => void = () => {};
  #onDamaged: () => void = () => {};
  #onNoRoom: () => void = () => {};

  /** `durable` is the index of the last log entry that the state machine has saved to disk. */
  constructor(durable: Index, open: OpenMachine) {
    this.durable = durable;
    this.#open = open;
  }

  /** Wraps a state machine that is already open. */
  static of(machine: Machine): LateMachine {
    const late = new LateMachine(machine.applied, () => {});
    late.#machine = machine;
    return late;
  }

  /** The wrapped state machine, or null if it is not open yet. */
  get machine(): Machine | null {
    return this.#machine;
  }

  /** Whether the state machine is open or being opened. A checkpoint or a snapshot opens it too. */
  get needsClosing(): boolean {
    return this.#machine !== null || this.#waiting !== null;
  }

  /** Opens the state machine if necessary, then calls `done`. */
  open(done: (machine: Machine) => void): void {
    if (this.#machine !== null) {
      done(this.#machine);
      return;
    }
    if (this.#waiting !== null) {
      this.#waiting.push(done);
      return;
    }
    this.#waiting = [done];
    this.#open((machine) => {
      this.#machine = machine;
      machine.onFatal = this.#onFatal;
      machine.onDamaged = this.#onDamaged;
      machine.onNoRoom = this.#onNoRoom;
      // The state machine should reopen at the log index that it last saved. If it does not, its
      // files were modified while it was closed. Report that before any caller uses the data.
      if (machine.applied !== this.durable) this.#onDamaged();
      for (const wait of this.#waiting?.splice(0) ?? []) wait(machine);
    });
  }

  get applied(): Index {
    return this.#machine?.applied ?? this.durable ?? 0;
  }

  get digest(): string {
    return this.#machine?.digest ?? '';
  }

  get hasChanges(): boolean {
    return this.#machine?.hasChanges ?? false;
  }

  get bytes(): number {
    return this.#machine?.bytes ?? 0;
  }

  get hasUnfinished(): boolean {
    return this.#machine?.hasUnfinished ?? false;
  }

  get fullDisk(): Machine['fullDisk'] {
    return this.#machine?.fullDisk;
  }

  get room(): MachineRoom | undefined {
    return this.#machine?.room;
  }

  get checkpointDelayMs(): number {
    return this.#machine?.checkpointDelayMs ?? 0;
  }

  set onFatal(report: (error: Error) => void) {
    this.#onFatal = report;
    if (this.#machine !== null) this.#machine.onFatal = report;
  }

  set onDamaged(report: () => void) {
    this.#onDamaged = report;
    if (this.#machine !== null) this.#machine.onDamaged = report;
  }

  set onNoRoom(report: () => void) {
    this.#onNoRoom = report;
    if (this.#machine !== null) this.#machine.onNoRoom = report;
  }

  // The next four methods are called only while the state machine is open.

  finish(): Uint8Array {
    return this.#opened.finish();
  }

  added(index: Index, data: Uint8Array): void {
    this.#opened.added(index, data);
  }

  apply(entries: readonly Entry[], through: Index): boolean {
    if (entries.length > 0) this.onCommit(this.#opened);
    return this.#opened.apply(entries, through);
  }

  follow(): void {
    this.#machine?.follow();
  }

  persist(done: (durable: Index) => void): void {
    this.open((machine) => {
      machine.persist((durable) => {
        this.durable = durable;
        done(durable);
      });
    });
  }

  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void {
    this.open((machine) => {
      machine.snapshot(path, done);
    });
  }

  viewSnapshot(done: (view: SnapshotView | null) => void): void {
    this.open((machine) => {
      if (machine.viewSnapshot === undefined) done(null);
      else machine.viewSnapshot(done);
    });
  }

  restore(path: string, done: (applied: Index) => void): void {
    this.open((machine) => {
      machine.restore(path, (applied) => {
        this.durable = applied;
        done(applied);
      });
    });
  }

  async close(): Promise<void> {
    await this.#machine?.close();
  }

  get #opened(): Machine {
    return must(this.#machine, () => 'The state machine is not open');
  }
}
