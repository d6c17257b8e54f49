import type { Clock } from '../../../base/pure/clock.ts';
import type { Address } from '../../../base/pure/ids.ts';
import type { NodeHost } from '../node-host.ts';

/** How long leaving the cluster may take. */
const LEAVE_MS = 20_000;

/** How often the node checks whether it has left, and repeats a failed request. */
const CHECK_MS = 100;

/** A request with less time could only time out, and would hide the reason of the last refusal. */
const REQUEST_MS_MIN = 1000;

/** The state of the latest request for the removal. */
type RemovalRequest =
  | { readonly kind: 'due' | 'open' | 'confirmed' }
  | { readonly kind: 'failed'; readonly error: string };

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
 *
 * The node watches its own configuration while a request is open. The response may never arrive,
 * because the leader may be leaving too.
 */
export function leaveCluster(
  host: Pick<NodeHost, 'wasRemoved' | 'isAlone' | 'config' | 'requests' | 'self'>,
  clock: Clock,
  { onLeft, onEnd }: LeavingEvents,
): void {
  const deadline = clock.now() + LEAVE_MS;
  const end = (): void => {
    const others = host.config.members.filter(({ id }) => id !== host.self.id);
    onLeft(others.map(({ peerAddress }) => peerAddress));
    onEnd(null);
  };
  let request: RemovalRequest = { kind: 'due' };
  const ask = (timeoutMs: number): void => {
    request = { kind: 'open' };
    host.requests.remove(host.self.id, timeoutMs, (error) => {
      request = error === null ? { kind: 'confirmed' } : { kind: 'failed', error };
    });
  };
  const check = (): void => {
    const leftMs = deadline - clock.now();
    if (request.kind === 'confirmed' || host.wasRemoved) return end();
    if (host.isAlone) return onEnd(null);
    if (request.kind === 'failed' && leftMs < REQUEST_MS_MIN) return onEnd(request.error);
    if (request.kind !== 'open') ask(leftMs);
    // tidy-allow scopes: the caller needs its answer, also from a node that has stopped
    clock.after(CHECK_MS, check);
  };
  check();
}
