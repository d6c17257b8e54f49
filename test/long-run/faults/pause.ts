import type { Fault } from '../scene.ts';

/** SIGSTOP of one node. Its copy of the application keeps running. */
export const PAUSE: Fault = {
  name: 'pause',
  inject({ testbed: { cluster, nodes }, random }) {
    const at = random.pick(nodes);
    cluster.signal(at, 'SIGSTOP');
    return { nodes: [at], text: 'SIGSTOP', repair: () => cluster.signal(at, 'SIGCONT') };
  },
};
