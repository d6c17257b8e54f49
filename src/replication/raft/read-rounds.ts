import type { NodeId } from '../../base/pure/ids.ts';
import type { Index } from './entry.ts';

/** A read index request from a follower. */
export interface RemoteRead {
  readonly from: NodeId;
  readonly requestId: number;
}

/** A batch of reads confirmed by one round of heartbeats. */
export interface Round {
  /** The round's number. The leader sends it in appends and heartbeats; followers echo it. */
  readonly sequence: number;
  /**
   * The commit index when the round started. All reads in the round arrived before then, so they
   * may be served at this index.
   */
  readonly index: Index;
  readonly contexts: readonly number[];
  remotes: RemoteRead[];
}

/**
 * The reads that a leader has not confirmed yet. They are discarded when it steps down, because a
 * former leader must not confirm reads.
 */
export class ReadRounds {
  /** Ids of the local reads requested since the last round started. */
  #contexts: number[] = [];
  /** The followers' read requests received since the last round started. */
  #remotes: RemoteRead[] = [];
  /** Rounds that have started but are not confirmed yet, oldest first. */
  rounds: Round[] = [];

  get waiting(): boolean {
    return this.#contexts.length > 0 || this.#remotes.length > 0;
  }

  add(context: number): void {
    this.#contexts.push(context);
  }

  addRemote(remote: RemoteRead): void {
    this.#remotes.push(remote);
  }

  /** Calls `settle` for each waiting follower request, and removes it if the call returns true. */
  settleRemotes(settle: (remote: RemoteRead) => boolean): void {
    if (this.#remotes.length > 0) {
      this.#remotes = this.#remotes.filter((remote) => !settle(remote));
    }
  }

  /** Starts a new round with all waiting reads. */
  start(sequence: number, index: Index): void {
    this.rounds.push({ sequence, index, contexts: this.#contexts, remotes: this.#remotes });
    this.#contexts = [];
    this.#remotes = [];
  }

  /** Returns the ids of all unconfirmed local reads. */
  allContexts(): number[] {
    return [...this.rounds.flatMap((round) => round.contexts), ...this.#contexts];
  }

  /** Returns all unconfirmed read requests from followers. */
  allRemotes(): RemoteRead[] {
    return [...this.rounds.flatMap((round) => round.remotes), ...this.#remotes];
  }
}
