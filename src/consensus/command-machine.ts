import { assert } from '../base/assert.ts';
import type { MachinePlace } from '../host/open-node.ts';
import type { Entry, Index } from '../raft/entry.ts';
import type { Machine, SnapshotOutcome } from '../replica/machine.ts';
import type { Disk } from '../storage/disk.ts';
import { replaceFile } from '../storage/replace-file.ts';
import { decodeEntry, decodeState, encodeEntry, encodeState, type Stamped } from './formats.ts';
import { KeptResults } from './kept-results.ts';
import type { StateMachine } from './state-machine.ts';

/**
 * Adapts a `StateMachine` to the replica's port. Unlike a database, it executes nothing before the
 * commit: the leader only collects commands, and every node executes them in `apply`.
 */
export class CommandMachine implements Machine {
  readonly digest: string = '';
  applied: Index = 0;
  onFatal: (error: Error) => void = () => {};
  onDamaged: () => void = () => {};
  readonly #machine: StateMachine;
  readonly #disk: Disk;
  readonly #path: string;
  readonly #staged: Stamped[] = [];
  readonly #results = new Map<Index, readonly (Uint8Array | null)[]>();
  #kept = new KeptResults();
  /** The state may be half changed, and must not reach the disk. */
  #hasFailed = false;

  constructor(machine: StateMachine, { disk, directory }: MachinePlace) {
    this.#machine = machine;
    this.#disk = disk;
    this.#path = `${directory}/state`;
    if (disk.exists(this.#path)) this.#load(this.#path);
  }

  get hasChanges(): boolean {
    return this.#staged.length > 0;
  }

  /** Adds a command to the next entry, and returns its position there. */
  stage(command: Stamped): number {
    return this.#staged.push(command) - 1;
  }

  /** The results of an entry of the latest `apply`; null for a command whose key was too old. */
  resultsAt(index: Index): readonly (Uint8Array | null)[] {
    const results = this.#results.get(index);
    assert(results !== undefined, () => `Entry ${index} was not just applied`);
    return results;
  }

  seal(): Uint8Array {
    return encodeEntry(this.#staged.splice(0));
  }

  added(): void {}

  finish(): void {}

  follow(): void {
    this.#staged.length = 0;
  }

  apply(entries: readonly Entry[], through: Index): boolean {
    this.#results.clear();
    return this.#guard(() => {
      for (const { index, data } of entries) {
        const results = decodeEntry(data).map((command) => this.#execute(command, index));
        this.#results.set(index, results);
      }
      this.applied = through;
    });
  }

  persist(done: (durable: Index) => void): void {
    if (this.#guard(() => this.#save(this.#path))) done(this.applied);
  }

  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void {
    this.#guard(() => done({ ok: true, index: this.applied, bytes: this.#save(path) }));
  }

  restore(path: string, done: (applied: Index) => void): void {
    if (this.#guard(() => this.#load(path))) this.persist(done);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #execute({ key, command, timeMs, seed }: Stamped, index: Index): Uint8Array | null {
    const apply = (): Uint8Array => {
      const result = this.#machine.apply(command, { index, timeMs, seed });
      if (result instanceof Uint8Array) return result;
      throw new TypeError('apply() of a state machine must return a Uint8Array, synchronously');
    };
    const result = key === '' ? apply() : this.#kept.once(key, apply);
    // The machine may reuse its buffer, and the caller may modify the result.
    return result && new Uint8Array(result);
  }

  #save(path: string): number {
    const snapshot = this.#machine.snapshot();
    if (!(snapshot instanceof Uint8Array)) {
      throw new TypeError('snapshot() of a state machine must return a Uint8Array, synchronously');
    }
    const bytes = encodeState({ applied: this.applied, kept: this.#kept, snapshot });
    replaceFile(this.#disk, path, bytes);
    return bytes.length;
  }

  #load(path: string): void {
    const { applied, kept, snapshot } = decodeState(this.#disk.readAll(path), path);
    this.#machine.restore(snapshot);
    this.applied = applied;
    this.#kept = kept;
  }

  /** Stops the node when `act` throws. Returns whether it succeeded. */
  #guard(act: () => void): boolean {
    try {
      if (!this.#hasFailed) act();
    } catch (error) {
      this.#hasFailed = true;
      this.onFatal(error instanceof Error ? error : new Error(String(error)));
    }
    return !this.#hasFailed;
  }
}
