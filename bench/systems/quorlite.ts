import { findFreePorts } from '../../src/base/net/free-ports.ts';
import {
  describeExit,
  localCluster,
  type NodeEvents,
  type NodeExit,
  NodeProcess,
  type NodeSpec,
} from '../../src/cli/processes.ts';
import type { Cluster, ServerNode } from './cluster.ts';
import type { Network } from './network.ts';

/** How long a node may take to stop before it is killed. */
const STOP_MS = 5000;

/** The settings of a quorlite cluster. */
export interface QuorliteSettings {
  readonly name: string;
  readonly nodes: number;
  readonly directory: string;
  /** The delay added to every disk sync, to simulate a slow disk. */
  readonly syncDelayMs: number;
  /** The certificate for client and peer connections, or null to disable TLS. */
  readonly tls: BenchCertificate | null;
  /** Extra command-line arguments for every node. */
  readonly args?: readonly string[];
  /** The `cli/main.js` of a build. Default: the sources of this checkout. */
  readonly program?: string;
  /** What the nodes reach each other through. Default: nothing. */
  readonly network?: Network | undefined;
}

/** The certificate shared by all nodes, and its CA. */
export interface BenchCertificate {
  readonly files: { readonly cert: string; readonly key: string; readonly ca: string };
  /** The CA certificate in PEM format. */
  readonly authority: string;
}

/** Starts a cluster. @throws {Error} if a node fails to start */
export async function startQuorlite(settings: QuorliteSettings): Promise<Cluster> {
  const { name, tls } = settings;
  let problem: string | null = null;
  let stopping = false;
  const expected = new Set<string>();
  const events: NodeEvents = {
    onLine: () => undefined,
    onExit(exit) {
      if (!stopping && !expected.has(exit.id)) problem ??= explain(name, exit);
    },
  };
  const nodes = (await specsOf(settings)).map((spec) => new NodeProcess(spec, events));
  const start = async (): Promise<void> => {
    for (const node of nodes) node.start();
    await Promise.all(nodes.map(async (node) => node.started()));
  };
  const processOf = (node: ServerNode): NodeProcess | undefined =>
    nodes.find(({ pid }) => pid === node.pid);
  await start();
  return {
    name,
    get problem() {
      return problem;
    },
    get nodes() {
      const ca = tls === null ? undefined : { ca: tls.authority };
      return nodes
        .filter(({ running }) => running)
        .map(toServerNode)
        .map(({ target, pid }) => ({ target: { ...target, ...ca }, pid }));
    },
    async kill(node) {
      const victim = processOf(node);
      if (victim === undefined) return;
      expected.add(victim.spec.id);
      await victim.kill();
    },
    async revive() {
      await start();
      expected.clear();
    },
    async [Symbol.asyncDispose]() {
      stopping = true;
      await Promise.all(nodes.map(async (node) => node.stop(STOP_MS)));
    },
  };
}

async function specsOf(settings: QuorliteSettings): Promise<readonly NodeSpec[]> {
  const { directory, syncDelayMs, tls, program, network } = settings;
  const args = [
    ...(settings.args ?? []),
    '--log-level',
    'error',
    '--sync-delay',
    syncDelayMs === 0 ? '0' : `${syncDelayMs}ms`,
    ...(tls === null ? [] : ['http', 'peer'].flatMap((kind) => tlsArguments(kind, tls))),
  ];
  const ports = await findFreePorts(2 * settings.nodes);
  const direct = localCluster({ directory, ports, args }).map((spec) => ({ ...spec, program }));
  if (network === undefined) return direct;
  const advertised = await network.advertise(ports);
  return localCluster({ directory, ports: advertised, args }).map((spec, at) => ({
    ...spec,
    ...direct[at],
    args: [...spec.args, '--peer-advertise', spec.peer],
  }));
}

function tlsArguments(kind: string, { files }: BenchCertificate): readonly string[] {
  return Object.entries(files).flatMap(([name, file]) => [`--${kind}-${name}`, file]);
}

function toServerNode({ spec, pid }: NodeProcess): ServerNode {
  const [host = '', port = ''] = spec.http.split(':');
  return { target: { host, port: Number(port) }, pid: pid ?? 0 };
}

function explain(name: string, exit: NodeExit): string {
  const lines = exit.lastLines.join('\n  ');
  return `Cannot measure ${name}: node ${exit.id} ${describeExit(exit)}.\n  ${lines}`;
}
