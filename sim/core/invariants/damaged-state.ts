import { type Invariant, Violation } from '../watch.ts';

/**
 * Invariant I15: a node that has detected corruption serves no reads and executes no commands until
 * a snapshot has replaced its database.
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
