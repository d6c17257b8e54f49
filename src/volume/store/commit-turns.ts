/**
 * Lets the writers of several databases take turns. Commits that return early must keep their
 * order, so each change of the database takes a round. While the other writers are held, the
 * commits of one follow each other, and share a round.
 */

import { Serial } from '../../base/system/serial.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import type { Backlog } from './shipper.ts';

/** What the turns need of a `Shipper`. */
export interface TurnShipper {
  readonly backlog: Backlog;
  readonly durable: () => Promise<void>;
}

/** With no more transactions in the backlog, a writer need not wait for its turn. */
const TRANSACTIONS_MAX = 3;

/** The turns on one volume. They delay replies, and promise nothing. */
export class CommitTurns {
  readonly #shipper: TurnShipper;
  readonly #turns = new Serial();
  #current: DatabaseToken | null = null;
  #held = 0;

  constructor(shipper: TurnShipper) {
    this.#shipper = shipper;
  }

  /** Resolves when a commit may return that has followed one to another database. */
  async hold(token: DatabaseToken): Promise<void> {
    if (token === this.#current) return;
    if (this.#held === 0 && this.#shipper.backlog.transactions <= TRANSACTIONS_MAX) {
      this.#current = token;
      return;
    }
    this.#held++;
    await this.#turns.run(async () => {
      // A failure ends the tenure.
      await this.#shipper.durable();
      this.#current = token;
      this.#held--;
    });
  }
}
