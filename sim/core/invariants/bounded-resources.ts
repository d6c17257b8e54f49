import { type Invariant, Violation } from '../watch.ts';

/** Maximum pending requests per node. This is far more than the simulated clients can send. */
const PENDING_REQUESTS_MAX = 2000;

/** Maximum number of uncommitted entries on a node. */
const UNCOMMITTED_MAX = 20_000;

/** Invariant I13: a node's pending requests and uncommitted entries always stay bounded. */
export function boundedResources(): Invariant {
  return {
    id: 'I13',
    onCore: (_world, node, { after }) => {
      if (node.pendingRequests > PENDING_REQUESTS_MAX) {
        throw new Violation('I13', `${node.id} has ${node.pendingRequests} pending requests`);
      }
      if (after.last - after.commit > UNCOMMITTED_MAX) {
        throw new Violation(
          'I13',
          `${node.id} holds ${after.last - after.commit} entries that are not committed`,
        );
      }
    },
  };
}
