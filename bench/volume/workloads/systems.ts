/** The systems on which the rows run. */

import { cpuOf, mountProcessOf, sum } from '../processes.ts';
import { TestbedNodes } from '../testbed/nodes.ts';
import type { Testbed } from '../testbed/testbed.ts';
import type { ServerPorts } from './work.ts';

/** A folder, and what keeps its files. */
export interface WorkSystem {
  readonly folder: string;
  readonly ports: ServerPorts;
  /** Returns what a volume has spent so far, by unit. Other systems lack it. */
  readonly costs?: () => Readonly<Record<string, number>>;
}

/** Returns a system that is no volume, and so has no proxy. */
export function folderSystem(testbed: Testbed, folder: string): WorkSystem {
  const port = testbed.nextPort();
  return { folder, ports: { direct: port, proxy: port } };
}

/** Starts three nodes of the package at `root`, with a volume that has the options `create`. */
export async function volumeSystem(
  stack: AsyncDisposableStack,
  testbed: Testbed,
  { root, create }: { root: string; create: readonly string[] },
): Promise<WorkSystem> {
  const ports = { direct: testbed.nextPort(), proxy: testbed.nextPort() };
  const nodes = await TestbedNodes.start(stack, testbed, { root });
  const mount = [`--proxy=127.0.0.1:${ports.proxy}=127.0.0.1:${ports.direct}`];
  const folder = await nodes.mount('data', { create, mount });
  const mountPid = mountProcessOf(nodes.holderPid);
  const standbys = nodes.pids.slice(1);
  const costs = () => ({
    syncs: nodes.syncs,
    'mount ms': cpuOf(mountPid) / 1000,
    'node ms': cpuOf(nodes.holderPid) / 1000,
    'standby ms': sum(standbys.map(cpuOf)) / standbys.length / 1000,
  });
  return { folder, ports, costs };
}
