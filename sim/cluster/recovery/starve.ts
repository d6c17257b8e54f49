import type { GroupId } from '../../../src/base/pure/ids.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';

/** Keeps the entries of some groups from a machine. `isChosen` is asked once for each group. */
export function starve(machine: Machine, isChosen: (group: GroupId) => boolean): Disposable {
  const chosen = new Map<GroupId, boolean>();
  return starveWhile(machine, (group) => {
    if (!chosen.has(group)) chosen.set(group, isChosen(group));
    return chosen.get(group) === true;
  });
}

/** Like `starve`, but `isStarved` is asked for each packet. */
export function starveWhile({ id }: Machine, isStarved: (group: GroupId) => boolean): Disposable {
  return intercept(NodeHost.prototype, 'onPacket', (onPacket) => {
    return function (this: NodeHost, from, packet): void {
      if (this.self.id !== id || packet.kind !== 'raft' || !isStarved(packet.group))
        onPacket.call(this, from, packet);
    };
  });
}
