/**
 * Records the outcome of each write, and checks the database against these records. An acknowledged
 * write must appear exactly once, a refused write never, and a write with an unknown outcome at
 * most once. No other writes may appear.
 */

/** The outcome of a write, as its writer saw it. */
export type Outcome = 'acknowledged' | 'unknown' | 'refused';

/** Identifies a write by its writer and that writer's sequence number, both counted from 0. */
export interface WriteId {
  readonly writer: number;
  readonly sequence: number;
}

/** A write found in the database, with the number of times it appears. */
export interface FoundWrite extends WriteId {
  readonly copies: number;
}

/** The result of checking the database against the recorded outcomes of all writes. */
export interface Audit {
  readonly acknowledged: number;
  readonly unknown: number;
  /** Writes with an unknown outcome that were found in the database. */
  readonly unknownFound: number;
  readonly refused: number;
  /** Acknowledged writes that are missing from the database. */
  readonly lost: number;
  /** Writes that appear more than once. */
  readonly duplicated: number;
  /** Writes that appear although they were refused or never sent. */
  readonly unexpected: number;
}

/** Records the outcome of every write that the demo's clients send. */
export class Ledger {
  /** Outcomes, indexed by writer and then by sequence number. Null while a write is in progress. */
  readonly #outcomes: (Outcome | null)[][];
  readonly #counts: Record<Outcome, number> = { acknowledged: 0, unknown: 0, refused: 0 };

  constructor(writers: number) {
    this.#outcomes = Array.from({ length: writers }, () => []);
  }

  /** Allocates the id of a writer's next write. Its outcome is unknown until `settle` is called. */
  begin(writer: number): WriteId {
    const outcomes = this.#of(writer);
    outcomes.push(null);
    return { writer, sequence: outcomes.length - 1 };
  }

  /** Records the outcome of a write. */
  settle(write: WriteId, outcome: Outcome): void {
    this.#of(write.writer)[write.sequence] = outcome;
    this.#counts[outcome]++;
  }

  /** Returns the number of writes with this outcome so far. */
  count(outcome: Outcome): number {
    return this.#counts[outcome];
  }

  /** Returns the most recent acknowledged writes, up to `perWriter` from each writer. */
  recentlyAcknowledged(perWriter: number): readonly WriteId[] {
    return this.#outcomes.flatMap((outcomes, writer) => {
      const recent: WriteId[] = [];
      for (let at = outcomes.length - 1; at >= 0 && recent.length < perWriter; at--) {
        if (outcomes[at] === 'acknowledged') recent.push({ writer, sequence: at });
      }
      return recent;
    });
  }

  /**
   * Compares the recorded outcomes with the writes found in the database. Call this method only
   * when no write is in progress.
   */
  audit(found: Iterable<FoundWrite>): Audit {
    const copies = this.#outcomes.map((outcomes) => new Uint32Array(outcomes.length));
    let unexpected = 0;
    for (const write of found) {
      const counts = copies[write.writer];
      if (counts === undefined || write.sequence >= counts.length) unexpected++;
      else counts[write.sequence] = (counts[write.sequence] ?? 0) + write.copies;
    }
    const tally = { lost: 0, duplicated: 0, unknown: 0, unknownFound: 0, unexpected };
    this.#outcomes.forEach((outcomes, writer) =>
      outcomes.forEach((outcome, sequence) => {
        const times = copies[writer]?.[sequence] ?? 0;
        const known = outcome ?? 'unknown';
        if (times > 1) tally.duplicated++;
        if (known === 'acknowledged' && times === 0) tally.lost++;
        if (known === 'refused' && times > 0) tally.unexpected++;
        if (known === 'unknown') tally.unknown++;
        if (known === 'unknown' && times > 0) tally.unknownFound++;
      }),
    );
    const { acknowledged, refused } = this.#counts;
    return { acknowledged, refused, ...tally };
  }

  #of(writer: number): (Outcome | null)[] {
    const outcomes = this.#outcomes[writer];
    if (outcomes === undefined) throw new RangeError(`There is no writer ${writer}`);
    return outcomes;
  }
}
