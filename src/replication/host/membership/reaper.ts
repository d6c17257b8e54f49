import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Config, Member } from '../../raft/config.ts';
import type { Absence } from './absence.ts';

const CHECK_INTERVAL_MS = 1000;

/** Timeout for removing one member. */
const REMOVAL_MS = 10_000;

/** How long a member may be unreachable before the leader removes it; null for no limit. */
export interface ReapLimits {
  readonly voters: number | null;
  readonly replicas: number | null;
}

/** The settings and dependencies of `Reaper`. */
export interface ReaperOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly absence: Absence;
  readonly limits: ReapLimits;
  /** Returns the cluster configuration if this node is the leader, otherwise null. */
  readonly led: () => Config | null;
  readonly remove: (id: NodeId, timeoutMs: number, done: (error: string | null) => void) => void;
}

/** Removes members that have been unreachable for too long, one at a time. */
export class Reaper {
  readonly #options: ReaperOptions;
  #isRemoving = false;

  constructor(options: ReaperOptions) {
    this.#options = options;
  }

  /** Looks for such members until `scope` stops. */
  start(scope: Scope): void {
    const { voters, replicas } = this.#options.limits;
    if (voters === null && replicas === null) return;
    scope.every(CHECK_INTERVAL_MS, () => {
      const [first] = this.#due();
      if (first !== undefined && !this.#isRemoving) this.#remove(first.id);
    });
  }

  /**
   * Returns the members that have been unreachable for too long. Each call must ask `absence`, the
   * downtime tracker, about every member. If the tracker is not asked about a member for several
   * seconds, it restarts that member's downtime at zero.
   */
  #due(): readonly Member[] {
    const { absence, limits, led } = this.#options;
    const config = led();
    if (config === null) return [];
    return config.members.filter(({ id }) => {
      const absentMs = absence.of(id);
      const limit = config.voters.includes(id) ? limits.voters : limits.replicas;
      return limit !== null && absentMs > 0 && absentMs >= limit;
    });
  }

  #remove(node: NodeId): void {
    const { logger, remove } = this.#options;
    this.#isRemoving = true;
    remove(node, REMOVAL_MS, (error) => {
      this.#isRemoving = false;
      if (error === null) logger.warn?.('Removed an unreachable node', { node });
      else logger.warn?.('Cannot remove an unreachable node', { node, error });
    });
  }
}
