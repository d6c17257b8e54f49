/** The deliberate bugs in the way of the past from node to node. */

import type { Bug } from '../bug.ts';

const DEPARTURES = 'cluster/past/departures.ts';
const EXCHANGE = 'cluster/past/exchange.ts';
const FETCH = 'cluster/past/fetch.ts';
const HAND_OVER = 'cluster/past/hand-over.ts';
const MOVER = 'cluster/placement/mover.ts';
const PAST = 'database/history/past.ts';

/** The bugs, by name. */
export const RENEWAL_BUGS: Readonly<Record<string, Bug>> = {
  'past: a former node hands nothing over': {
    story: 'renewal/moves',
    edits: [
      [MOVER, 'await this.#past.awaitArrival(record);', ''],
      [MOVER, 'await this.#past.give(id);', 'await null;'],
    ],
  },
  'past: changed rows do not move': {
    story: 'renewal/moves',
    edits: [[FETCH, 'await this.#fetchChanges();', '']],
  },
  'past: a removal does not wait': {
    story: 'renewal/removals',
    edits: [['cluster/databases/member.ts', 'exchange.departures.mayLeave(id)', 'true']],
  },
  'past: a dropped database gets no new keeper': {
    story: 'renewal/losses',
    edits: [[EXCHANGE, 'await this.handOver.spread(record, historyNodes);', '{}']],
  },
  'past: a snapshot starts no fetch': {
    story: 'renewal/losses',
    seed: 3,
    edits: [[EXCHANGE, '(group);\n    this.#submit([group]);', '(group);']],
  },
  'past: an undo arrives without its reservation': {
    story: 'renewal/moves',
    edits: [['cluster/past/inventory.ts', 'store.undoOf(group)?.kind ?? null', 'null']],
  },
  'past: restart: a new leader does not wait': {
    story: 'past/restart',
    edits: [[DEPARTURES, 'this.#dead.has(incarnation)', 'true']],
  },
  'past: silence: it counts as a hand-over': {
    story: 'past/silence',
    edits: [
      [DEPARTURES, 'catch (error) {', 'catch (error) { return void (departure.remaining = null);'],
    ],
  },
  'past: absent keeper: it counts as having declined': {
    story: 'past/absent-keeper',
    edits: [
      [HAND_OVER, '...silenceOf(historyNodes, present)', ''],
      [HAND_OVER, 'link.ask(id, notice)', 'id'],
    ],
  },
  'past: no room: nobody reports it': {
    story: 'past/no-room',
    edits: [[EXCHANGE, 'this.report.onUnkept(question);', '']],
  },
  'past: damage: it ends the fetch': {
    story: 'past/damage',
    edits: [[FETCH, '&& !lacksRoom', '&& !lacksPart']],
  },
  'past: disk error: lost entries count as kept': {
    story: 'past/disk-error',
    edits: [['cluster/past/inventory.ts', 'from: this.end,', 'from: tail.from,']],
  },
  'past: silent spare: it is not asked again': {
    story: 'past/silent-spare',
    edits: [[HAND_OVER, 'silent.length > 0', 'false']],
  },
  'past: short absence: the fetch waits forever': {
    story: 'past/short-absence',
    edits: [[EXCHANGE, "this.#presenceOf(one) === 'present'", 'false']],
  },
  'past: return: a database that returns leaves its old file behind': {
    story: 'past/return',
    edits: [
      [
        'cluster/local/database-node.ts',
        'await finished(opened().history.reinstate(group, place.directory));',
        '',
      ],
    ],
  },
  'past: drop: only the leader applies the seal': {
    story: 'past/drop',
    edits: [['database/requests/headers.ts', 'isSeal ? await', 'false ? await']],
  },
  'past: leftovers: they are deleted unasked': {
    story: 'past/leftovers',
    edits: [[EXCHANGE, '(await this.handOver.give(group)) &&', '']],
  },
  'past: gap: a gap ends a replay without an error': {
    story: 'past/gap',
    edits: [[PAST, '  if (isAtEnd()) return;\n  throw', '  return;\n  throw']],
  },
  'past: gap: checkpoints are undone oldest first': {
    story: 'past/gap',
    edits: [[PAST, 'blocks.toReversed()) {\n    // A crash', 'blocks) {\n    // A crash']],
  },
  'past: gap: a node lists only its own commits': {
    story: 'past/gap',
    edits: [['cluster/history/time-travel.ts', 'return isAll;', 'return true;']],
  },
  'past: blackout: the last entries before a drop are not synced': {
    story: 'past/blackout',
    edits: [['database/history/recorder.ts', 'this.sealSynced = finished(this.#sync())', '{}']],
  },
  'past: loads: each load pays for itself alone': {
    story: 'past/loads',
    edits: [
      ['database/history/budget.ts', '({ group }) => lineageOf(group)', '({ group }) => group'],
    ],
  },
  'past: a fetch that makes a gap repeats at once': {
    story: 'script/full-disk',
    edits: [
      ['cluster/past/receiver.ts', 'return OVERTAKEN;', 'return this.#attempt(group, giver);'],
    ],
  },
  'past: a sick node fetches history': {
    story: 'past/sick-disk',
    edits: [['cluster/past/receiver.ts', 'refuseIfSick(this.#parts.node);', '']],
  },
};
