import type { Clock } from '../../../base/pure/clock.ts';
import type { Address } from '../../../base/pure/ids.ts';
import type { NodeHost } from '../node-host.ts';

/** How long leaving the cluster may take. */
const LEAVE_MS = 20_000;

/** Delay before retrying a failed removal request. */
const RETRY_MS = 100;

/** Callbacks of `leaveCluster`. */
export interface LeavingEvents {
  /** Called once the node is removed; `others` are the remaining members' addresses. */
  readonly onLeft: (others: readonly Address[]) => void;
  /**
   * Called when the attempt to leave has ended. `error` is null on success, or else has the form
   * `code: message`. After an error, the node may still be a member.
   */
  readonly onEnd: (error: string | null) => void;
}

/**
 * Removes this node from its cluster, unless it is the only member. If all nodes leave at the same
 * time, the last one keeps the databases.
 */
export function leaveCluster(
  host: Pick<NodeHost, 'wasRemoved' | 'config' | 'requests' | 'self'>,
  clock: Clock,
  { onLeft, onEnd }: LeavingEvents,
): void {
  const deadline = clock.now() + LEAVE_MS;
  const end = (): void => {
    const others = host.config.members.filter(({ id }) => id !== host.self.id);
    onLeft(others.map(({ peerAddress }) => peerAddress));
    onEnd(null);
  };
  const ask = (): void => {
    const timeoutMs = deadline - clock.now();
    if (host.wasRemoved) end();
    else if (host.config.members.length <= 1) onEnd(null);
    else {
      host.requests.remove(host.self.id, timeoutMs, (error) => {
        if (error === null) end();
        else if (clock.now() >= deadline) onEnd(error);
        // tidy-allow scopes: the caller needs its answer, also from a node that has stopped
        else clock.after(RETRY_MS, ask);
      });
    }
  };
  ask();
}
