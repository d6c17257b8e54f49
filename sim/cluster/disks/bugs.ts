/** The deliberate bugs around sick disks, and nodes without their data. */

import type { Edit } from '../bugs.ts';

const VERDICT = 'replication/host/disks/verdict.ts';

/** The edits of each bug, by its name. */
export const DISK_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'disks: only a hang counts': [[VERDICT, ': score === SICK_SCORE', ': false']],
  'disks: the peers are not compared': [[VERDICT, 'FAR_SLOWER * ms <= ownMs', 'true']],
  'disks: a node stays sick': [[VERDICT, '? score > 0 :', '? true :']],
  'disks: the application stays': [
    ['cluster/application/successors.ts', 'obstacle === null &&', 'false &&'],
  ],
  'disks: an unfit node offers to take over': [
    ['cluster/application/installation.ts', 'this.#parts.node.problem', 'null'],
  ],
  'disks: a sick node works for its peers': [
    ['cluster/control/peers.ts', 'problem !== null', 'false'],
  ],
  'disks: the sync of a directory blocks': [
    [
      'base/disk/task.ts',
      '  return (resume) => disk.syncD',
      '  disk.syncDirectory(path);\n  return (resume) => disk.syncD',
    ],
  ],
  'disks: a read waits for the sick disk': [
    [
      'replication/replica/replica.ts',
      'return this.#isDiskSick && isDispensable(this.core)',
      'return false',
    ],
  ],
};
