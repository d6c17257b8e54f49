import type { CgroupMoves } from '../../process/cgroup-moves.ts';
import { CGROUP_REMEDY, CGROUP_RISK } from '../../process/watchdog-cgroup.ts';
import { type Finding, judge } from './finding.ts';

/** Says what a kill of the whole cgroup would do to a node with the rights of this process. */
export function judgeCgroup(moves: CgroupMoves, { isRoot }: { readonly isRoot: boolean }): Finding {
  if (moves.kind === 'possible')
    return judge('watchdog', "A volume's watchdog can outlive a kill of the node's cgroup");
  if (moves.kind === 'needless')
    return judge('watchdog', 'A kill of this cgroup would end all processes that a node can see');
  const message = `A volume's watchdog stays in the node's cgroup, because ${moves.reason}`;
  // Without root, only the unit can help, and this check does not know the unit.
  const level = isRoot ? 'warning' : 'unknown';
  return judge('watchdog', message, [true, level, `${CGROUP_RISK}. ${CGROUP_REMEDY}.`]);
}
