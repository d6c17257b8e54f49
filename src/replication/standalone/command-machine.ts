import { assert } from '../../base/pure/assert.ts';
import { isError } from '../../base/pure/realms.ts';
import type { Entry, Index } from '../raft/entry.ts';
import type { Machine, SnapshotOutcome } from '../replica/machine.ts';
import { decodeEntry, encodeEntry, type Stamped } from './formats.ts';

/** The state to which commands are applied. An exception from a method stops the node. */
export interface CommandState {
  /** Index of the last applied entry. `CommandMachine` updates it. */
  applied: Index;
  /**
   * Applies the commands of one log entry, and returns one result per command. A result is null if
   * the command was skipped because its idempotency key has expired.
   */
  apply(commands: readonly Stamped[], index: Index): readonly (Uint8Array | null)[];
  /** Syncs the state to disk, together with the index of the last applied entry. */
  persist(): void;
  /** Writes a copy of the state to `path` and syncs it. Returns the file size in bytes. */
  save(path: string): number;
  /** Replaces the state with a copy written by `save`. */
  load(path: string): void;
}

/**
 * Adapts a `CommandState` to the `Machine` interface that a replica uses. The leader collects
 * commands into a log entry without executing them. Once the entry is committed, every node
 * executes the commands in `apply`.
 */
export class CommandMachine implements Machine {
  readonly digest: string = '';
  onFatal: (error: Error) => void = () => {};
  onDamaged: () => void = () => {};
  readonly #state: CommandState;
  readonly #staged: Stamped[] = [];
  readonly #results = new Map<Index, readonly (Uint8Array | null)[]>();
  /**
   * Whether a method of `#state` has thrown. The state may then be only partly updated, so it must
   * not be persisted.
   */
  #hasFailed = false;

  constructor(state: CommandState) {
    this.#state = state;
  }

  get applied(): Index {
    return this.#state.applied;
  }

  get hasChanges(): boolean {
    return this.#staged.length > 0;
  }

  /** Adds a command to the next log entry, and returns its position within that entry. */
  stage(command: Stamped): number {
    return this.#staged.push(command) - 1;
  }

  /**
   * Returns the result of each command in a log entry that was just applied. A result is null if
   * the command's idempotency key had expired.
   */
  resultsAt(index: Index): readonly (Uint8Array | null)[] {
    const results = this.#results.get(index);
    assert(results !== undefined, () => `Entry ${index} was not in the last applied batch`);
    return results;
  }

  finish(): Uint8Array {
    return encodeEntry(this.#staged.splice(0));
  }

  added(): void {}

  follow(): void {
    this.#staged.length = 0;
  }

  apply(entries: readonly Entry[], through: Index): boolean {
    this.#results.clear();
    return this.#guard(() => {
      for (const { index, data } of entries) {
        this.#results.set(index, this.#state.apply(decodeEntry(data), index));
      }
      this.#state.applied = through;
    });
  }

  persist(done: (durable: Index) => void): void {
    if (this.#guard(() => this.#state.persist())) done(this.applied);
  }

  snapshot(path: string, done: (outcome: SnapshotOutcome) => void): void {
    this.#guard(() => done({ ok: true, index: this.applied, bytes: this.#state.save(path) }));
  }

  restore(path: string, done: (applied: Index) => void): void {
    if (this.#guard(() => this.#state.load(path))) this.persist(done);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Runs `act`, and returns whether it succeeded. An exception stops the node, and all later calls
   * then do nothing.
   */
  #guard(act: () => void): boolean {
    try {
      if (!this.#hasFailed) act();
    } catch (error) {
      this.#hasFailed = true;
      this.onFatal(isError(error) ? error : new Error(String(error)));
    }
    return !this.#hasFailed;
  }
}
