/** The deliberate bugs in the way of the past from node to node. */

import type { Edit } from '../bugs.ts';

const EXCHANGE = 'cluster/past/exchange.ts';
const FETCH = 'cluster/past/fetch.ts';
const MOVER = 'cluster/placement/mover.ts';

/** The edits of each bug, by its name. */
export const RENEWAL_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'past: a former node hands nothing over': [
    [MOVER, 'await this.#past.awaitArrival(record);', ''],
    [MOVER, 'await this.#past.give(id);', 'await null;'],
  ],
  'past: changed rows do not move': [[FETCH, 'await this.#fetchChanges();', '']],
  'past: a removal does not wait': [
    ['cluster/databases/member.ts', 'exchange.departures.mayLeave(id)', 'true'],
  ],
  'past: a dropped database gets no new keeper': [
    [EXCHANGE, 'await this.handOver.spread(record, keepers);', '{}'],
  ],
  'past: a snapshot starts no fetch': [[EXCHANGE, 'this.#queue.add([group]);', '']],
  'past: an undo arrives without its reservation': [
    ['cluster/past/inventory.ts', 'store.undoOf(group)?.kind ?? null', 'null'],
  ],
};
