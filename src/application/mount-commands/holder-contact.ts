import { isOperational, markHandled } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { TENURE_CHECK_MS } from '../../cluster/control/held-tenure.ts';

/** What a holder asks of its node. */
export interface ContactParts {
  readonly hasMajority: () => boolean;
  /** Asks a majority whether this node still has a tenure. */
  readonly stillHolds: (tenure: number) => Promise<boolean>;
}

const PAUSES = { pauseMs: 25, pauseMsMax: TENURE_CHECK_MS };

/**
 * Knows when another node may have taken a command's volumes. Until the cut-off, such a command
 * could answer its open connections with old data. A returning leader does not end the doubt,
 * because this node's catalog may still be behind.
 */
export class HolderContact {
  readonly #parts: ContactParts;
  readonly #tenure: number;
  readonly #scope: Scope;
  #doubt: Promise<void> | null = null;

  /** `scope` stops when the command no longer has its volumes. */
  constructor(parts: ContactParts, tenure: number, scope: Scope) {
    this.#parts = parts;
    this.#tenure = tenure;
    this.#scope = scope;
  }

  /** Returns null without a doubt. Otherwise resolves if the tenure lasts, and rejects if not. */
  check(): Promise<void> | null {
    if (this.#doubt === null && !this.#parts.hasMajority()) {
      this.#doubt = this.#confirm();
      markHandled(this.#doubt);
    }
    return this.#doubt;
  }

  async #confirm(): Promise<void> {
    const ask = (): Promise<boolean> => this.#parts.stillHolds(this.#tenure);
    if (!(await this.#scope.retry(PAUSES, isOperational, ask)))
      throw new Error('another node may have the volumes');
    this.#doubt = null;
  }
}
