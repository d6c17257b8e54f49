import { type Invariant, Violation } from '../watch.ts';

/**
 * I15: a node that has detected corruption neither reads nor executes commands until its state is
 * replaced. `onReplaced` checks the replacement.
 */
export function damagedState(): Invariant {
  return {
    id: 'I15',
    onRead: (_world, node) => {
      if (!node.damaged) return;
      throw new Violation('I15', `${node.id} reads a state that it knows to be damaged`);
    },
    onExecute: (_world, node) => {
      if (!node.damaged) return;
      throw new Violation('I15', `${node.id} executes on a state that it knows to be damaged`);
    },
  };
}
