/** Deliberate bugs in the choice of an application's active instance, and in its commits. */

import type { Bug } from './bug.ts';

const CONNECTION = 'database/pages/page-connection.ts';
const SUPERVISOR = 'application/supervisor/supervisor.ts';
const TERM = 'cluster/control/tenure.ts';

/** The bugs, by name. */
export const APPLICATION_BUGS: Readonly<Record<string, Bug>> = {
  'application: the leader ignores the term': {
    story: 'script/late-lock',
    edits: [['database/machine/page-transaction.ts', 'writer !== 0 &&', 'writer < 0 &&']],
  },
  'application: takes a lost lock for a commit': {
    story: 'application/one',
    edits: [['database/machine/page-transaction.ts', ', results: NO_BYTES }', ' }']],
  },
  'application: fences only the database in use': {
    story: 'script/late-fence',
    edits: [[TERM, 'this.#fenced.size === 0', 'false']],
  },
  'application: reads before it has caught up': {
    story: 'script/lagging-successor',
    edits: [[TERM, 'await named.held.use((database) => database.caughtUp(timeoutMs));', '']],
  },
  'application: commits on an outdated snapshot': {
    story: 'application/all',
    edits: [[CONNECTION, 'this.#lock.lastWrite <= snapshot.pages.version', 'true']],
  },
  'application: repeats a commit on other data': {
    story: 'application/all',
    edits: [
      [CONNECTION, '(await this.lock(timeoutMs))', '((await this.lock(timeoutMs)) || this.#lock)'],
    ],
  },
  'application: takes an unknown outcome for a rollback': {
    story: 'script/unanswered-commit',
    edits: [[CONNECTION, 'if (isOutcomeUnknown(error)) return !isLast;', '']],
  },
  'application: copies side by side read old data': {
    story: 'application/all',
    seed: 2,
    edits: [[CONNECTION, 'writer === 0 && this.#lock === null', 'false']],
  },
  'application: a deposed copy goes on': {
    story: 'script/lost-host',
    edits: [[SUPERVISOR, '=> tenure.isOver(now);', '=> false;']],
  },
  'application: nobody vacates a lost term': {
    story: 'script/lost-host',
    edits: [
      [
        'cluster/control/watch.ts',
        'await table.change(tenures.flatMap(vacate), STEP_MS);',
        'throw 0;',
      ],
    ],
  },
  'application: starts empty while a node is away': {
    story: 'script/absent-owner',
    edits: [['application/supervisor/files.ts', 'if (mayLack || ', 'if (true || ']],
  },
  'application: a removed file keeps its database': {
    story: 'application/one',
    edits: [['application/supervisor/file-changes.ts', 'await databases.drop(record);', '']],
  },
  'application: a replica asks for the leadership': {
    story: 'script/replica-host',
    edits: [[TERM, 'held.inside?.isVoter === true', 'held.inside !== null']],
  },
  'application: a failed start is repeated at once': {
    story: 'script/failing-starts',
    edits: [[SUPERVISOR, 'Math.max(lookMs, backoffMs)', 'lookMs']],
  },
};
