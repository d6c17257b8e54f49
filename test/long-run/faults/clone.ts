import path from 'node:path';

import { must } from '../../../src/base/pure/assert.ts';
import { until } from '../../cluster/nodes.ts';
import { cloneDirectory } from '../../fault/clone.ts';
import { FaultCluster } from '../../fault/cluster.ts';
import type { Fault } from '../scene.ts';

/** Starts a clone of a node on another machine. It must exit, and say why. */
export const CLONE: Fault = {
  name: 'clone',
  async inject({ testbed: { cluster, network, nodes }, random, directory }) {
    const at = random.pick(nodes);
    const folder = path.join(directory, 'clone');
    const machine = must(
      network.specs(folder)[random.pick(cluster.others(at))],
      () => 'No machine',
    );
    const { id, program } = cluster.node(at).spec;
    const peer = machine.peer.replace(/\d+$/, '14002');
    await using clones = new FaultCluster(folder, [
      { ...machine, id, program, peer, http: '127.0.0.1:0' },
    ]);
    await cloneDirectory(cluster, at, machine.directory);
    clones.node(0).start();
    await until('the clone to exit', () => clones.exits[0] ?? null);
    if (!clones.output(0).includes('is a clone'))
      throw new Error(`The clone of ${id} exited for another reason: ${clones.output(0)}`);
    return { nodes: [at], text: 'cloned', repair: () => {} };
  },
};
