/** Runs an application under `quorlite run`, on three nodes without delays. */

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { nextStart, VOLUME } from '../../test/volume/volume-test.ts';
import { childrenOf, cpuOf, mountProcessOf, sum } from './processes.ts';

/** A running application. */
export interface Site {
  readonly name: string;
  readonly url: string;
  /** The application's folder. */
  readonly folder: string;
  /** Returns the CPU time so far in microseconds, for each kind of process. */
  readonly cpu: () => Readonly<Record<string, number>>;
}

/** Returns a shell command that serves on a loopback port, and keeps its files in `data`. */
export type SiteCommand = (port: number) => string;

/** How the nodes of a volume differ from the usual ones. */
export interface VolumeSiteOptions {
  /** Returns further options of a node. `port` is the application's. */
  readonly flagsOf?: (node: number, port: number) => readonly string[];
  /** The CLI of another commit. */
  readonly script?: string;
}

const NODES = [0, 1, 2];

/** Runs a command on a volume of three nodes. */
export async function volumeSite(
  stack: AsyncDisposableStack,
  command: SiteCommand,
  { flagsOf = () => [], script }: VolumeSiteOptions = {},
): Promise<Site & { readonly active: number; readonly mountPid: number }> {
  const machines = stack.use(await Machines.make(NODES.length));
  if (script !== undefined) machines.scripts.push(...NODES.map(() => script));
  const port = await freePort();
  const words = ['sh', '-c', `echo started $$; ${command(port)}`];
  const nodes = NODES.map((at) => machines.start(at, [...VOLUME, ...flagsOf(at, port)], words));
  const active = await nextStart(machines);
  const { pid, stdout } = must(nodes[active], () => 'No node is active');
  const applicationPid = Number(/seen (\d+)/.exec(stdout)?.[1]);
  const cpu: Site['cpu'] = () => ({
    application: cpuOfTree(applicationPid),
    mount: sum(childrenOf(pid).map((child) => (child === applicationPid ? 0 : cpuOf(child)))),
    'active node': cpuOf(pid),
    'other nodes': sum(nodes.map((node) => (node.pid === pid ? 0 : cpuOf(node.pid)))),
  });
  const mountPid = mountProcessOf(pid);
  return {
    name: 'volume',
    url: urlOf(port),
    folder: machines.path(active, 'data'),
    cpu,
    active,
    mountPid,
  };
}

async function freePort(): Promise<number> {
  return must((await findFreePorts(1))[0], () => 'No port is free');
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

function cpuOfTree(pid: number): number {
  return cpuOf(pid) + sum(childrenOf(pid).map(cpuOfTree));
}
