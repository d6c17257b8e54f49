/** The places in which the benchmark runs an application: a local folder, a volume, and LiteFS. */

import fs from 'node:fs';
import { join } from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { until } from '../../test/cluster/nodes.ts';
import { Machines } from '../../test/cluster/run/machines.ts';
import { nextStart, VOLUME } from '../../test/volume/volume-test.ts';
import { problemOf, Program } from '../systems/program.ts';
import { childrenOf, cpuOf, mountProcessOf, sum, temporaryDirectory } from './processes.ts';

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
  /** See `Machines.make`. */
  readonly advertise?: (port: number) => Promise<number>;
}

const NODES = [0, 1, 2];

/** Runs a command on a local folder, until `stack` is disposed. */
export async function localSite(stack: AsyncDisposableStack, command: SiteCommand): Promise<Site> {
  const root = temporaryDirectory(stack);
  const port = await freePort();
  const folder = join(root, 'data');
  fs.mkdirSync(folder);
  const { pid } = start(stack, new Program('env', ['-C', root, 'sh', '-c', command(port)]));
  return { name: 'local', url: urlOf(port), folder, cpu: () => ({ application: cpuOfTree(pid) }) };
}

/** Runs a command on a volume of three nodes. */
export async function volumeSite(
  stack: AsyncDisposableStack,
  command: SiteCommand,
  { flagsOf = () => [], advertise, script }: VolumeSiteOptions = {},
): Promise<Site & { readonly active: number; readonly mountPid: number }> {
  const machines = stack.use(await Machines.make(NODES.length, advertise));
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

/** Mounts LiteFS with two replicas. It needs `fusermount3`, and holds nothing but databases. */
export async function litefsSite(stack: AsyncDisposableStack, binary: string): Promise<Site> {
  const root = temporaryDirectory(stack);
  const ports = await findFreePorts(NODES.length);
  const url = `http://127.0.0.1:${ports[0]}`;
  const programs = NODES.map((at) => {
    const config = {
      fuse: { dir: join(root, `mount-${at}`) },
      data: { dir: join(root, `data-${at}`) },
      http: { addr: `127.0.0.1:${ports[at]}` },
      lease: { type: 'static', 'advertise-url': url, hostname: 'primary', candidate: at === 0 },
    };
    const file = join(root, `${at}.yml`);
    fs.writeFileSync(file, JSON.stringify(config));
    return start(stack, new Program(binary, ['mount', '-config', file]));
  });
  const isReady = ({ lastLines }: Program): boolean =>
    lastLines.some((line) => line.includes('connected to cluster'));
  await until('LiteFS', () => {
    const problem = problemOf('LiteFS', programs);
    if (problem !== null) throw new Error(problem);
    return programs.every(isReady) || null;
  });
  const cpu: Site['cpu'] = () => {
    const times = programs.map(({ pid }) => cpuOf(pid));
    return { primary: sum(times.slice(0, 1)), replicas: sum(times.slice(1)) };
  };
  return { name: 'LiteFS', url, folder: join(root, 'mount-0'), cpu };
}

function start(stack: AsyncDisposableStack, program: Program): Program {
  program.start();
  stack.defer(() => program.end('SIGTERM'));
  return program;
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
