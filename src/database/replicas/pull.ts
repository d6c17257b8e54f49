import type { Caller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { moved } from '../state/failure.ts';
import type { PageSource, PageUpdate } from './page-source.ts';

/** A replica's request for the pages that it lacks. */
export interface PullRequest {
  /** The revision that the replica has. Any other text, such as an empty one, gets all pages. */
  readonly revision: string;
  /** How long to wait if no page has changed. */
  readonly waitMs: number;
  /** How long the node may take to confirm that its data is current. */
  readonly timeoutMs: number;
  /** The wait ends when this client leaves. */
  readonly caller?: Caller | undefined;
}

/** What `pull` needs from a database. */
export interface PullParts {
  readonly replica: Replica;
  readonly clock: Clock;
  /** Names the cluster and the group. */
  readonly origin: () => string;
  readonly machine: { accepts(epoch: number): boolean; pageSource(): PageSource };
}

/** Answers a request from this node's data, which the caller has confirmed to be current. */
export async function pull(
  { replica, clock, origin, machine }: PullParts,
  { revision, waitMs, caller }: PullRequest,
  epoch: number,
): Promise<PageUpdate> {
  const wait = { isOver: waitMs === 0, wake: (): void => {} };
  const end = (): void => {
    wait.isOver = true;
    wait.wake();
  };
  const timer = wait.isOver ? null : clock.after(waitMs, end);
  caller?.onDisconnect(end);
  try {
    for (;;) {
      if (!machine.accepts(epoch)) throw moved();
      const update = machine.pageSource().update(origin(), revision);
      if (update.pages?.length !== 0 || wait.isOver || replica.isClosed) return update;
      update.release();
      const { promise, resolve } = Promise.withResolvers<void>();
      const cancel = replica.whenApplied(replica.applied + 1, resolve);
      wait.wake = resolve;
      await promise;
      cancel();
    }
  } finally {
    timer?.cancel();
  }
}
