// Keeps received rows until they are applied, and divides them into turns. A turn is one write
// transaction on the file, so its size decides how long the application waits for the lock.
//
// The shards count as applied only after the last turn of a read. So a sidecar that is killed reads
// all turns again, and whatever waits for a log index also waits for the turns.

import { BATCH } from '../rows/outbox.ts';
import { type Row, sizeOf } from '../rows/row.ts';
import { SCHEMA } from './layout.ts';
import { type Held, release, type Released, resumeFrom } from './order.ts';
import type { Received } from './store.ts';

/** What is left to apply of one read of the shards. */
export interface Delivery extends Omit<Released, 'transactions'> {
  readonly turns: readonly (readonly Row[])[];
  /** For each shard, the log index that the read has reached. */
  readonly through: readonly number[];
  /** Whether the read has shown new revisions of the schema. */
  readonly hasRevisions: boolean;
}

/** The circumstances of a read. */
export interface Reading {
  readonly through: readonly number[];
  readonly nowMs: number;
  /** Whether the file is a peer's. Other files have no application, or apply no rows. */
  readonly isPeer: boolean;
  /** A turn ends with the transaction that reaches this number of rows. */
  readonly turnRows: number;
}

/** The rows that a sidecar has read from the shards, but not applied to its file. */
export class Inbox {
  /** Received rows that wait for the rest of their transaction, or for earlier ones. */
  #held: readonly Held[] = [];
  #unfinished: Delivery | null = null;

  /** The delivery of which only some turns are applied. Finish it before the next read. */
  get unfinished(): Delivery | null {
    return this.#unfinished;
  }

  /** Returns what is due after reading `batches`. Nothing changes until `onTurn`. */
  deliveryOf(
    batches: readonly Received[],
    { through, nowMs, isPeer, turnRows }: Reading,
  ): Delivery {
    const waitFromNow = <T>(part: T): T & { sinceMs: number } => ({ ...part, sinceMs: nowMs });
    // While this node works through a backlog, the rest of a transaction may be in it.
    const older = batches.some(({ isFull }) => isFull) ? this.#held.map(waitFromNow) : this.#held;
    const parts = [...older, ...batches.flatMap((batch) => batch.parts.map(waitFromNow))];
    // No part from before the first tenure will be sealed any more.
    const { transactions, ...rest } = release(parts, through, isPeer ? nowMs : Infinity);
    const turns = isPeer ? turnsOf(transactions, turnRows) : [transactions.flat()];
    return { ...rest, turns, through, hasRevisions: batches.some(({ news }) => news.has(SCHEMA)) };
  }

  /** Notes that the first turn of a delivery is applied. */
  onTurn(delivery: Delivery): void {
    const turns = delivery.turns.slice(1);
    this.#unfinished = turns.length === 0 ? null : { ...delivery, turns };
    if (turns.length === 0) this.#held = delivery.held;
  }

  /** Returns the indexes from which reading must resume if this inbox is lost. */
  resumeFrom(applied: readonly number[]): readonly number[] {
    return resumeFrom(applied, this.#held);
  }

  /** Forgets all rows, because reading starts over. */
  clear(): void {
    this.#held = [];
    this.#unfinished = null;
  }
}

function turnsOf(transactions: Released['transactions'], turnRows: number): readonly Row[][] {
  const turns: Row[][] = [];
  let [turn, bytes] = [[] as Row[], 0];
  for (const rows of transactions) {
    if (turn.length === 0) turns.push(turn);
    for (const row of rows) {
      turn.push(row);
      bytes += sizeOf(row);
    }
    if (turn.length < turnRows && bytes < BATCH.bytes) continue;
    turn = [];
    bytes = 0;
  }
  return turns;
}
