/** Deliberate bugs in what a node does when its disk has no room for its log or its pages. */

import type { Bug, Edit } from '../bug.ts';

const MACHINE = 'database/machine/machine.ts';
const ROOM = 'replication/replica/room.ts';
const WAIT = 'replication/host/groups/room-wait.ts';

/** The bugs, by name. */
export const FULL_DISK_BUGS: Readonly<Record<string, Bug>> = {
  'full-disks: a page without room stops the node': bugOf('restart', [
    MACHINE,
    'if (!this.#isLackOfRoom(error)) throw error;',
    'throw error;',
  ]),
  'full-disks: a journal without room stops the node': bugOf('behind-sql', [
    'replication/journal/journal.ts',
    'error instanceof NoRoom',
    'false',
  ]),
  'full-disks: a transaction commits without its dropped pages': bugOf('unapplied-witness', [
    MACHINE,
    'if (this.#pageRoom?.isSkipping === true) return null;',
    '',
  ]),
  'full-disks: a log that cannot be applied counts as a copy': bugOf('unapplied-witness', [
    'cluster/redundancy/own-facts.ts',
    'isBehind ? { ...stored, hasGivenUp: true } : stored',
    'stored',
  ]),
  'full-disks: a node does not say that it stays behind': bugOf('unapplied-witness', [
    'cluster/control/shortages.ts',
    'behind.length === 0 && !isStalled(node)',
    'true',
  ]),
  'full-disks: a node does not notice that it has room again': bugOf('unapplied-witness', [
    ROOM,
    'machine.room?.resume() === true',
    'false',
  ]),
  'full-disks: a node keeps a transaction that it can never apply': bugOf('tight-volume', [
    WAIT,
    'else this.#giveUpIfSafe();',
    '',
  ]),
  'full-disks: a restart forgets which entries were given up': bugOf('lost-leader', [
    'replication/raft/state.ts',
    'restored.givenUpEnd ?? null',
    'null',
  ]),
  'full-disks: giving up entries passes the pin': bugOf('pinned-metadata', [
    WAIT,
    'stateGuard?.().mayGiveUp(group, unfinished.after) === false',
    'false',
  ]),
  'full-disks: a leader with room fills the other voters': bugOf('small-writes', [
    'cluster/local/majority-room.ts',
    ' ?? this.#reserveOfVoters(group)',
    '',
  ]),
  'full-disks: a full node waits for the log that has its deletions': bugOf('own-data', [
    WAIT,
    'snapshots.askForSmallerCopy();',
    'return;',
  ]),
  'full-disks: a smaller copy must leave the mark of writes': bugOf('own-data', [
    'replication/journal/transfer-room.ts',
    'if (shrinks) ',
    'if (false) ',
  ]),
  'full-disks: a witness keeps its logs in a full journal': bugOf('lone-witness', [
    'cluster/control/early-checkpoints.ts',
    'if (node.isWitness) freeJournalOfWitness(node);',
    '',
  ]),
  'full-disks: a catalog without room stops the node': bugOf('catalog', [
    'database/open.ts',
    'options.reserve !== undefined;',
    'options.reserve !== undefined && options.isInternal !== true;',
  ]),
  'full-disks: pages take the room of their checkpoint': bugOf('unapplied-witness', [
    MACHINE,
    '|| !room.isOverdrawn()',
    '|| true',
  ]),
};

function bugOf(story: string, ...edits: readonly Edit[]): Bug {
  return { story: `full-disks/${story}`, edits };
}
