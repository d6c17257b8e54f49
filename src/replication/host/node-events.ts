import type { GroupId } from '../../base/pure/ids.ts';
import type { Group } from './groups/group.ts';

/** Events that the node reports to its owner. */
export interface NodeHostEvents {
  /** Called once the node is a cluster member. `group` is the Raft group for membership. */
  onEntered(group: Group): void;
  /** Called when a group becomes available to clients. */
  onAwake(group: Group): void;
  /** Called when a group is unloaded from memory and stops serving clients. */
  onAsleep(group: GroupId): void;
  /** Called when the node has stopped because of a fatal error. */
  onStopped(error: Error): void;
}
