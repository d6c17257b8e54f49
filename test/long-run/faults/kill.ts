import type { Fault } from '../scene.ts';
import { STEADY_NODE } from '../testbed.ts';

/** kill -9 of one node, or of all but the steady one. */
export const KILL: Fault = {
  name: 'kill',
  async inject({ testbed: { cluster }, random }) {
    const others = cluster.others(STEADY_NODE);
    const nodes = random.percent(25) ? others : [random.pick(others)];
    const before = cluster.exits.length;
    await cluster.kill(...nodes);
    const exits = cluster.exits.splice(before);
    cluster.exits.push(...exits.filter(({ signal }) => signal !== 'SIGKILL'));
    return { nodes, text: 'SIGKILL', repair: () => cluster.restart(...nodes) };
  },
};
