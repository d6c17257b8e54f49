import type { GroupId } from '../../base/pure/ids.ts';
import type { Parts } from '../control/parts.ts';
import { staysBehind } from '../control/shortages.ts';
import type { LocalLog } from './backlog.ts';

/** Returns what this node can tell about a group without waking it. */
export function localLogOf({ node, agent }: Parts, group: GroupId): LocalLog {
  const { opened, machines, held } = node;
  if (agent.accessTo(group) !== held.get(group)) {
    // While the group moves to or from this node, no report of its log is kept.
    if (held.has(group)) return { kind: 'absent' };
    return { kind: 'elsewhere', lastIndex: opened.host.groups.endElsewhere(group).index };
  }
  const replica = opened.host.groups.replica(group);
  if (replica === null)
    return { kind: 'asleep', lastIndex: opened.host.groups.closedLastIndex(group) };
  const machine = machines.get(group);
  if (machine === undefined || machine.recorder === null || replica.isOutside)
    return { kind: 'absent' };
  const isFollowing = replica.leadership.leader !== null && !replica.damaged;
  const isInTouch = isFollowing && !staysBehind(node, replica);
  return { kind: 'awake', last: machine.recorder.last, applied: machine.applied, isInTouch };
}
