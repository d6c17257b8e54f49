/** Deliberate bugs in the choice of an application's active copy, and in its commits. */

import type { Edit } from './bugs.ts';

const CONNECTION = 'database/pages/page-connection.ts';
const SUPERVISOR = 'cluster/application/supervisor.ts';
const TERM = 'cluster/control/term.ts';

/** The edits of each bug, by its name. */
export const APPLICATION_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'application: the leader ignores the term': [
    ['database/machine/page-transaction.ts', 'writer !== 0 &&', 'writer < 0 &&'],
  ],
  'application: takes a lost lock for a commit': [
    ['database/machine/page-transaction.ts', ', results: NO_BYTES }', ' }'],
  ],
  'application: fences only the database in use': [[TERM, 'this.#fenced.size === 0', 'false']],
  'application: reads before it has caught up': [
    [TERM, 'await named.held.use((database) => database.caughtUp(timeoutMs));', ''],
  ],
  'application: commits on an outdated snapshot': [
    [CONNECTION, 'this.#lock.lastWrite <= snapshot.pages.version', 'true'],
  ],
  'application: repeats a commit on other data': [
    [CONNECTION, '(await this.lock(timeoutMs))', '((await this.lock(timeoutMs)) || this.#lock)'],
  ],
  'application: takes an unknown outcome for a rollback': [
    [CONNECTION, 'if (isOutcomeUnknown(error)) return !isLast;', ''],
  ],
  'application: copies side by side read old data': [
    [CONNECTION, 'writer === 0 && this.#lock === null', 'false'],
  ],
  'application: a deposed copy goes on': [[SUPERVISOR, '=> term.isOver(now);', '=> false;']],
  'application: nobody vacates a lost term': [
    ['cluster/application/watch.ts', 'await table.change(vacate(term), STEP_MS);', 'throw 0;'],
  ],
  'application: starts empty while a node is away': [
    ['cluster/application/files.ts', 'if (mayLack || ', 'if (true || '],
  ],
  'application: a removed file keeps its database': [
    ['cluster/application/file-changes.ts', 'await databases.drop(record);', ''],
  ],
  'application: a replica asks for the leadership': [
    [TERM, 'held.inside?.isVoter === true', 'held.inside !== null'],
  ],
  'application: a failed start is repeated at once': [
    [SUPERVISOR, 'Math.max(lookMs, backoffMs)', 'lookMs'],
  ],
};
