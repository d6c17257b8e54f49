import { makeLocalCluster } from '../../src/apps/cli/local-cluster.ts';
import { describeExit, type NodeExit, type NodeProcess } from '../../src/apps/cli/processes.ts';
import type { Cluster, ServerNode } from './cluster.ts';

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
}

/** The certificate shared by all nodes, and its CA. */
export interface BenchCertificate {
  readonly files: { readonly cert: string; readonly key: string; readonly ca: string };
  /** The CA certificate in PEM format. */
  readonly authority: string;
}

/** Starts a cluster. @throws {Error} if a node fails to start */
export async function startQuorlite(settings: QuorliteSettings): Promise<Cluster> {
  const { name, nodes, directory, syncDelayMs, tls } = settings;
  let problem: string | null = null;
  let stopping = false;
  const expected = new Set<string>();
  const cluster = await makeLocalCluster({
    nodes,
    directory,
    program: settings.program,
    args: [
      ...(settings.args ?? []),
      '--log-level',
      'error',
      '--sync-delay',
      syncDelayMs === 0 ? '0' : `${syncDelayMs}ms`,
      ...(tls === null ? [] : ['http', 'peer'].flatMap((kind) => tlsArguments(kind, tls))),
    ],
    events: {
      onLine: () => undefined,
      onExit(exit) {
        if (!stopping && !expected.has(exit.id)) problem ??= explain(name, exit);
      },
    },
  });
  const start = async (): Promise<void> => {
    for (const node of cluster.nodes) node.start();
    await Promise.all(cluster.nodes.map(async (node) => node.started()));
  };
  const processOf = (node: ServerNode): NodeProcess | undefined =>
    cluster.nodes.find(({ pid }) => pid === node.pid);
  await start();
  return {
    name,
    get problem() {
      return problem;
    },
    get nodes() {
      const ca = tls === null ? undefined : { ca: tls.authority };
      return cluster.nodes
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
      await cluster[Symbol.asyncDispose]();
    },
  };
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
