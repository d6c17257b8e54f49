import type { Index } from '../src/raft/entry.ts';
import { DamagedError, type SimulatedMachine } from './machine-kind.ts';
import { Model, type Op, sameResult } from './model.ts';
import type { Truth } from './truth.ts';

/** Computes the expected state from the committed log, for comparison with state machines. */
export class Oracle {
  readonly #truth: Truth;
  readonly #questions: readonly Op[];
  #model = new Model();
  #at: Index = 0;

  /** `keys` is how many keys clients use. */
  constructor(truth: Truth, keys: number) {
    this.#truth = truth;
    this.#questions = [
      ...Array.from({ length: keys }, (_, key): Op[] => [
        { kind: 'read', key: `k${key}` },
        { kind: 'list', key: `k${key}` },
      ]).flat(),
      { kind: 'count' },
      { kind: 'total' },
    ];
  }

  /** Describes the first wrong answer of `machine`; null if none, or if it detects corruption. */
  faultOf(machine: SimulatedMachine): string | null {
    const model = this.#modelAt(machine.applied);
    try {
      for (const question of this.#questions) {
        const expected = model.run(question);
        const said = machine.answer(question);
        if (sameResult(expected, said)) continue;
        const asked = JSON.stringify(question);
        return `${asked} returns ${JSON.stringify(said)} instead of ${JSON.stringify(expected)}`;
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
      for (const { op } of this.#truth.executedAt(++this.#at)) this.#model.run(op);
    }
    return this.#model;
  }
}
