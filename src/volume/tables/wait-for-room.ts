import type { Clock } from '../../base/pure/clock.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';

/** A shorter lack of room may end by itself, as when a full leader hands over. */
const PATIENCE_MS = 2000;

/** What a `WaitForRoom` uses. */
export interface WaitForRoomParts {
  readonly volume: string;
  readonly clock: Pick<Clock, 'now'>;
  readonly logger: Logger;
}

/**
 * Reports a request of a volume that a leader keeps refusing for lack of room. The free space does
 * not show that wait if the disk lacks inodes, or has a quota.
 */
export class WaitForRoom {
  readonly #parts: WaitForRoomParts;
  readonly #beganAt: number;

  constructor(parts: WaitForRoomParts) {
    this.#parts = parts;
    this.#beganAt = parts.clock.now();
  }

  onRefusal(): void {
    const { volume, clock, logger } = this.#parts;
    if (clock.now() - this.#beganAt < PATIENCE_MS) return;
    const message = `The volume ${volume} waits, because a disk has no room for its writes`;
    const remedy = 'Free disk space and inodes on the full node, or enlarge its disk';
    problemsOf(logger).raise({ kind: 'volume-full', subject: volume, message, remedy }, this);
  }

  /** Call it when the request has succeeded, or is no longer repeated. */
  end(): void {
    problemsOf(this.#parts.logger).replace(this, []);
  }
}
