import type { Fault } from '../scene.ts';

const SHAPES = [
  'cut off',
  'cut off',
  'cannot send',
  'cannot receive',
  'cut off from all but one',
] as const;

/** Drops the packets between a minority and the other nodes. Clients still reach every node. */
export const PARTITION: Fault = {
  name: 'partition',
  inject({ testbed: { network, nodes }, random }) {
    const shuffled = random.shuffle(nodes);
    const minority = shuffled.splice(0, random.between(1, Math.ceil(nodes.length / 2)));
    const shape = random.pick(SHAPES);
    const others = shape === 'cut off from all but one' ? shuffled.slice(1) : shuffled;
    for (const inside of minority) {
      for (const outside of others) {
        if (shape !== 'cannot receive') network.cut({ from: inside, to: outside });
        if (shape !== 'cannot send') network.cut({ from: outside, to: inside });
      }
    }
    return { nodes: minority, text: shape, repair: () => network.heal() };
  },
};
