import { NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import type { Machine, SnapshotOutcome } from '../../replica/machine.ts';

/**
 * The state machine of a witness, a node that votes but stores no database. It executes no commands
 * and only tracks the index of the last applied entry. After a restart, that index begins again at
 * the start of the log.
 */
export class WitnessMachine implements Machine {
  readonly digest: string = '';
  readonly hasChanges: boolean = false;
  onFatal: (error: Error) => void = () => {};
  onDamaged: () => void = () => {};
  readonly #logStart: () => Index;
  #applied: Index;

  /** `logStart` returns the index before the first log entry. */
  constructor(applied: Index, logStart: () => Index) {
    this.#applied = applied;
    this.#logStart = logStart;
  }

  get applied(): Index {
    return this.#applied;
  }

  finish(): Uint8Array {
    return NO_BYTES;
  }

  added(): void {}

  follow(): void {}

  apply(_entries: readonly Entry[], through: Index): boolean {
    this.#applied = through;
    return true;
  }

  persist(done: (durable: Index) => void): void {
    done(this.#applied);
  }

  snapshot(_path: string, done: (outcome: SnapshotOutcome) => void): void {
    done({ ok: false, reason: 'this node is a witness, and stores no database' });
  }

  restore(_path: string, done: (applied: Index) => void): void {
    this.#applied = this.#logStart();
    done(this.#applied);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
