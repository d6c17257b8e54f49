/** The deliberate bugs in the scheduler, and in the sinks of sleeping databases. */

import type { Edit } from '../bugs.ts';

const QUEUE = 'cluster/background/task-queue.ts';
const SINKS = 'cluster/sinks/database-sinks.ts';

/** The edits of each bug, by its name. */
export const BACKGROUND_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'background: all teams share one queue': [[QUEUE, 'this.#around.teamOf(group)', "''"]],
  'background: a task never frees its place': [[QUEUE, 'lane.running--;', '']],
  'background: no database is woken for its sink': [[SINKS, 'this.#mayWake(rank))', 'false)']],
  'background: a sink without a leader is not reported': [
    [SINKS, "this.#role === 'bystander') return null", "this.#role !== 'leader') return null"],
  ],
  'background: a wake leads to no check': [
    ['cluster/background/scheduler.ts', 'if (name !== null) for', 'if (false) for'],
  ],
  'background: a sink stops before the entry of an election': [
    ['cluster/sinks/feed.ts', 'machine.changes.startAfter(replica.applied)', '0'],
  ],
};
