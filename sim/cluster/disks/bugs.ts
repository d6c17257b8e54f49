/** The deliberate bugs around sick disks, and nodes without their data. */

import type { Bug } from '../bug.ts';

const VERDICT = 'replication/host/disks/verdict.ts';

/** The bugs, by name. */
export const DISK_BUGS: Readonly<Record<string, Bug>> = {
  'disks: only a hang counts': {
    story: 'disks/crawl-leader',
    edits: [[VERDICT, ': score === SICK_SCORE', ': false']],
  },
  'disks: the peers are not compared': {
    story: 'disks/crawl-all',
    edits: [[VERDICT, 'FAR_SLOWER * ms <= ownMs', 'true']],
  },
  'disks: a node stays sick': {
    story: 'disks/hang-application',
    edits: [[VERDICT, '? score > 0 :', '? true :']],
  },
  'disks: the application stays': {
    story: 'disks/hang-application',
    edits: [['application/supervisor/successors.ts', 'obstacle === null &&', 'false &&']],
  },
  'disks: an unfit node offers to take over': {
    story: 'disks/hang-application',
    edits: [['application/supervisor/installation.ts', 'this.#parts.node.problem', 'null']],
  },
  'disks: a sick node works for its peers': {
    story: 'script/sick-peer',
    edits: [['cluster/control/peers.ts', 'problem !== null', 'false']],
  },
  'disks: the sync of a directory blocks': {
    story: 'disks/crawl-all',
    edits: [
      [
        'base/disk/task.ts',
        '  return (resume) => disk.syncD',
        '  disk.syncDirectory(path);\n  return (resume) => disk.syncD',
      ],
    ],
  },
  'disks: a read waits for the sick disk': {
    story: 'disks/hang-application',
    edits: [
      [
        'replication/replica/replica.ts',
        'return (this.#isDiskSick || this.room.isShort) && isDispensable(this.core)',
        'return false',
      ],
    ],
  },
  'disks: a sick node accepts the lead at once': {
    story: 'src/replication/raft/transfer.test.ts',
    edits: [
      [
        'replication/raft/election.ts',
        "state.fitness === 'slow' && state.declinedTerm < state.term",
        'false',
      ],
    ],
  },
};
