import { type Invariant, Violation } from '../watch.ts';

/**
 * I15: a node that has detected corruption neither reads nor executes commands until a snapshot has
 * replaced its database. `Watch.onReplaced` checks that the snapshot is recent enough.
 */
export function damagedState(): Invariant {
  return {
    id: 'I15',
    onRead: (_world, node) => {
      if (!node.damaged) return;
      throw new Violation('I15', `${node.id} reads its database after detecting corruption`);
    },
    onExecute: (_world, node) => {
      if (!node.damaged) return;
      throw new Violation('I15', `${node.id} executes a command after detecting corruption`);
    },
  };
}
