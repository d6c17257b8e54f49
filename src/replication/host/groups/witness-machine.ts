import { NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import type { Machine, SnapshotOutcome } from '../../replica/machine.ts';

/**
 * Delay before a witness refuses to create a snapshot. The caller logs each refusal and retries at
 * once, so without a delay it would flood the log output.
 */
const REFUSAL_MS = 10_000;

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
  readonly #scope: Scope;
  readonly #logStart: () => Index;
  #applied: Index;

  /** `logStart` returns the index before the first log entry. */
  constructor(applied: Index, scope: Scope, logStart: () => Index) {
    this.#applied = applied;
    this.#scope = scope;
    this.#logStart = logStart;
  }

  get applied(): Index {
    return this.#applied;
  }

  seal(): Uint8Array {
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
    this.#scope.after(REFUSAL_MS, () => {
      const reason =
        'this node is a witness and stores no database, so it cannot create a snapshot; ' +
        'start a node that has an up-to-date copy of the database';
      done({ ok: false, reason });
    });
  }

  restore(_path: string, done: (applied: Index) => void): void {
    this.#applied = this.#logStart();
    done(this.#applied);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
