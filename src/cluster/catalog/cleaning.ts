import type { Timer } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { giveUp, type MakingParts } from './making.ts';

/** Interval between checks for abandoned database creations. */
const CHECK_INTERVAL_MS = 3000;

/**
 * Aborts the creation of a database if the creating node has crashed or stays unreachable. Every
 * node runs this cleanup, which is idempotent.
 */
export class Cleaning {
  readonly #parts: MakingParts;
  readonly #logger: Logger;
  /** The half-created databases that no node seemed to be working on at the previous check. */
  #abandoned = new Set<GroupId>();
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(parts: MakingParts, logger: Logger) {
    this.#parts = parts;
    this.#logger = logger;
  }

  /**
   * If any database is only partly created, schedules a check of whether the node that was creating
   * it has abandoned the work.
   */
  look(): void {
    if (this.#isStopped || this.#parts.followed.unfinished.length === 0) return;
    this.#timer ??= this.#parts.clock.after(CHECK_INTERVAL_MS, () => {
      this.#clean()
        .catch((error: unknown) => this.#warn(error))
        .finally(() => {
          this.#timer = null;
          this.look();
        });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #clean(): Promise<void> {
    const { node, followed, making } = this.#parts;
    const before = this.#abandoned;
    const abandoned = followed.unfinished.filter(({ id, maker }) => {
      return maker === node.incarnation ? !making.has(id) : !node.isConnected(maker ?? '');
    });
    this.#abandoned = new Set(abandoned.map(({ id }) => id));
    for (const record of abandoned.filter(({ id }) => before.has(id))) {
      // On an error, log it and continue, so that the remaining databases are still cleaned up.
      await giveUp(this.#parts, record).catch((error: unknown) => this.#warn(error));
    }
  }

  #warn(error: unknown): void {
    const reason = messageOf(error);
    this.#logger.warn?.('Cannot remove databases whose creation was interrupted', { reason });
  }
}
