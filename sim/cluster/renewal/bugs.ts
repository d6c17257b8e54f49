/** The deliberate bugs in the way of the past from node to node. */

import type { Edit } from '../bugs.ts';

const DEPARTURES = 'cluster/past/departures.ts';
const EXCHANGE = 'cluster/past/exchange.ts';
const FETCH = 'cluster/past/fetch.ts';
const HAND_OVER = 'cluster/past/hand-over.ts';
const MOVER = 'cluster/placement/mover.ts';
const PAST = 'database/history/past.ts';

/** The edits of each bug, by its name. A name with two colons has its mishap between them. */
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
  'past: restart: a new leader does not wait': [
    [DEPARTURES, 'this.#dead.has(incarnation)', 'true'],
  ],
  'past: silence: it counts as a hand-over': [
    [DEPARTURES, 'catch (error) {', 'catch (error) { return void (departure.remaining = null);'],
  ],
  'past: absent keeper: it counts as having declined': [
    [HAND_OVER, '...silenceOf(keepers, present)', ''],
    [HAND_OVER, 'link.ask(id, notice)', 'id'],
  ],
  'past: no room: nobody reports it': [[EXCHANGE, 'this.report.onUnkept(question);', '']],
  'past: damage: it ends the fetch': [[FETCH, '&& !lacksRoom', '&& !lacksPart']],
  'past: disk error: lost entries count as kept': [
    ['cluster/past/inventory.ts', 'from: this.end,', 'from: tail.from,'],
  ],
  'past: silent spare: it is not asked again': [[HAND_OVER, 'silent.length > 0', 'false']],
  'past: short absence: the fetch waits forever': [
    [EXCHANGE, "this.#presenceOf(one) === 'present'", 'false'],
  ],
  'past: return: a database that returns leaves its old file behind': [
    [
      'cluster/local/database-node.ts',
      'await finished(opened().history.reinstate(group, place.directory));',
      '',
    ],
  ],
  'past: drop: only the leader applies the seal': [
    ['database/requests/headers.ts', 'isSeal ? await', 'false ? await'],
  ],
  'past: leftovers: they are deleted unasked': [
    [EXCHANGE, '(await this.handOver.give(group)) &&', ''],
  ],
  'past: gap: a gap ends a replay without an error': [
    [PAST, '  if (isAtEnd()) return;\n  throw', '  return;\n  throw'],
  ],
  'past: gap: checkpoints are undone oldest first': [
    [PAST, 'blocks.toReversed()) {\n    // A crash', 'blocks) {\n    // A crash'],
  ],
  'past: gap: a node lists only its own commits': [
    ['cluster/history/time-travel.ts', 'return isAll;', 'return true;'],
  ],
  'past: blackout: the last entries before a drop are not synced': [
    ['database/history/recorder.ts', 'this.sealSynced = finished(this.#sync())', '{}'],
  ],
  'past: loads: each load pays for itself alone': [
    ['database/history/budget.ts', '({ group }) => lineageOf(group)', '({ group }) => group'],
  ],
  'past: a fetch that makes a gap repeats at once': [
    ['cluster/past/receiver.ts', 'return OVERTAKEN;', 'return this.#attempt(group, giver);'],
  ],
};
