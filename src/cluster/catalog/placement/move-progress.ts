import type { Incarnation } from '../../../base/pure/ids.ts';
import { type MoveVerdict, type Placement, targetsOf } from './placement.ts';

/** A move is stuck after this long without progress. One piece of a snapshot may take 20 s. */
export const STUCK_MS = 30_000;

/** Checking and installing a copy shows no progress, so a move gets time for that at this rate. */
const CHECKED_BYTES_PER_MS = 10_000;

/** What a node reports of a database that moves to it. */
export interface Arrival {
  /** The space that the database takes there so far. */
  readonly bytes: number;
  readonly votes: boolean;
  /** Counters that grow while the node receives the database. */
  readonly marks: readonly number[];
}

/** Follows one move to one goal. Only a new record counts, so repeated attempts are no progress. */
export class MoveProgress {
  readonly placement: Placement;
  readonly #records = new Map<string, number>();
  #idleMs = 0;
  #hasAdvanced = false;

  constructor(placement: Placement) {
    this.placement = placement;
  }

  /** Takes the latest reports of the goal's nodes. Returns null while it is too early to tell. */
  judge(
    arrivals: ReadonlyMap<Incarnation, Arrival>,
    { elapsedMs, bytes }: { readonly elapsedMs: number; readonly bytes: number },
  ): Omit<MoveVerdict, 'placed'> | null {
    this.#idleMs += elapsedMs;
    for (const [node, { votes, marks }] of arrivals)
      for (const [at, mark] of [Number(votes), ...marks].entries())
        this.#note(`${node} ${at}`, mark);
    const limitMs = STUCK_MS + bytes / CHECKED_BYTES_PER_MS;
    const targets = targetsOf(this.placement);
    const awaited = targets.length > 0 ? targets : (this.placement.goal ?? []);
    const behind = awaited.filter((node) => arrivals.get(node)?.votes !== true);
    // The copies are complete. Fetching their past may take long, and has its own timeouts.
    if (behind.length === 0) this.#advance();
    if (this.#idleMs < limitMs)
      return this.#hasAdvanced ? { kind: 'advancing', nodes: awaited } : null;
    return { kind: this.#idleMs < 2 * limitMs ? 'stuck' : 'still stuck', nodes: behind };
  }

  #note(key: string, mark: number): void {
    const record = this.#records.get(key) ?? mark;
    this.#records.set(key, Math.max(record, mark));
    if (mark > record) this.#advance();
  }

  #advance(): void {
    this.#idleMs = 0;
    this.#hasAdvanced = true;
  }
}
