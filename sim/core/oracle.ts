import type { Index } from '../../src/replication/raft/entry.ts';
import type { GlobalLog } from './global-log.ts';
import { DamagedError, type SimulatedMachine } from './machine-kind.ts';
import { Model, type Op, sameResult } from './model.ts';

/** Computes the expected state from the committed log, for comparison with state machines. */
export class Oracle {
  readonly #globalLog: GlobalLog;
  readonly #queries: readonly Op[];
  #model = new Model();
  #at: Index = 0;

  /** `keys` is the number of distinct keys that the clients use. */
  constructor(globalLog: GlobalLog, keys: number) {
    this.#globalLog = globalLog;
    this.#queries = [
      ...Array.from({ length: keys }, (_, key): Op[] => [
        { kind: 'read', key: `k${key}` },
        { kind: 'list', key: `k${key}` },
      ]).flat(),
      { kind: 'count' },
      { kind: 'total' },
    ];
  }

  /**
   * Queries `machine` and describes the first result that differs from the expected state. Returns
   * null if all results match, or if the state machine reports corruption.
   */
  faultOf(machine: SimulatedMachine): string | null {
    const model = this.#modelAt(machine.applied);
    try {
      for (const query of this.#queries) {
        const expected = model.run(query);
        const actual = machine.answer(query);
        if (sameResult(expected, actual)) continue;
        const text = JSON.stringify(query);
        return `${text} returns ${JSON.stringify(actual)} instead of ${JSON.stringify(expected)}`;
      }
    } catch (error) {
      if (!(error instanceof DamagedError)) throw error;
    }
    return null;
  }

  #modelAt(index: Index): Model {
    if (index < this.#at) {
      this.#model = new Model();
      this.#at = 0;
    }
    while (this.#at < index) {
      for (const { op } of this.#globalLog.executedAt(++this.#at)) this.#model.run(op);
    }
    return this.#model;
  }
}
