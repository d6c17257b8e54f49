import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';

/** A warning is logged each time this many rounds have not been enough. */
const ROUNDS_MAX = 10;

/** One round of a member, which ends when the member reaches index `goal`. */
interface Round {
  readonly startedAt: number;
  readonly goal: Index;
  readonly rounds: number;
}

/** The dependencies of `CatchUpRounds`. */
export interface CatchUpOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionTimeoutMs: number;
}

/**
 * Tells the leader whether a member has caught up (Raft thesis, 4.2.1). A round ends when the
 * member has all entries that the leader had when the round began. The member has caught up if it
 * completes a round within one election timeout.
 */
export class CatchUpRounds {
  readonly #options: CatchUpOptions;
  readonly #rounds = new Map<NodeId, Round>();

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  isClose(id: NodeId): boolean {
    const { replica, clock, logger, electionTimeoutMs } = this.#options;
    const now = clock.now();
    const { last, progress } = replica.raft.status();
    const peer = progress.find((one) => one.id === id);
    const match = peer === undefined || peer.recovering ? 0 : peer.match;
    const round = this.#rounds.get(id) ?? { startedAt: now, goal: last, rounds: 0 };
    if (match === 0 || match < round.goal) {
      this.#rounds.set(id, round);
      return false;
    }
    if (now - round.startedAt <= electionTimeoutMs) return true;
    const rounds = round.rounds + 1;
    if (rounds % ROUNDS_MAX === 0)
      logger.warn?.('A new node cannot keep up with the writes', { node: id, rounds });
    this.#rounds.set(id, { startedAt: now, goal: last, rounds });
    return false;
  }

  /** Forgets all rounds. */
  clear(): void {
    this.#rounds.clear();
  }
}
