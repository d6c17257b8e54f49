import { mkdtemp } from 'node:fs/promises';
import path from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { chainOf, isReady, leaderOf } from '../../src/cli/ask.ts';
import { until } from '../../src/cli/demo/killer.ts';
import { localCluster, nodeCommand, type NodeSpec } from '../../src/cli/processes.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { Child } from '../child.ts';
import type { NodeCommand, Usage } from './node-process.ts';

const TIMEOUT_MS = 20_000;

/** Settings shared by all measurements of a run. */
export interface Context {
  /** The maximum number of messages that each node handles per second. */
  readonly cap: number;
  /** The factor by which the default election timeout and heartbeat interval are multiplied. */
  readonly slowdown: number;
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** A cluster whose nodes can be rate-limited. Its database holds one test row of 500 bytes. */
export class Testbed implements AsyncDisposable {
  readonly nodes: readonly NodeSpec[];
  readonly context: Context;
  readonly #db: Quorlite;
  readonly #running = new Map<NodeSpec, Child<NodeCommand, Usage>>();

  constructor(nodes: readonly NodeSpec[], context: Context) {
    this.nodes = nodes;
    this.context = context;
    this.#db = connect({ nodes: nodes.map((node) => ask(node).url), timeoutMs: TIMEOUT_MS });
  }

  /** Chooses ports and directories for the nodes. Call `start` to run them. */
  static async make(
    shape: { readonly size: number; readonly syncDelayMs: number },
    context: Context,
  ): Promise<Testbed> {
    const directory = await mkdtemp(path.join(context.directory, 'cluster-'));
    const args = ['--log-level', 'error', '--sync-delay', `${shape.syncDelayMs}ms`];
    const slow = (ms: number): string => `${Math.round(ms * context.slowdown)}ms`;
    args.push('--election-timeout', slow(NODE_DEFAULTS.electionTimeoutMs));
    args.push('--heartbeat', slow(NODE_DEFAULTS.heartbeatIntervalMs));
    const ports = await findFreePorts(2 * shape.size);
    return new Testbed(localCluster({ directory, ports, args }), context);
  }

  /** Starts the stopped nodes and switches the database to chain replication. */
  async start(): Promise<void> {
    const stopped = this.nodes.filter((node) => !this.#running.has(node));
    await Promise.all(
      stopped.map((node) => {
        const child = new Child<NodeCommand, Usage>(
          node.id,
          new URL('node-process.ts', import.meta.url),
        );
        this.#running.set(node, child);
        return child.ask({ args: nodeCommand(node).slice(1) });
      }),
    );
    await this.#until('there is a leader', async (node) => (await leaderOf(ask(node))) !== null);
    await this.#db.batch([
      'CREATE TABLE IF NOT EXISTS object (id INTEGER PRIMARY KEY, version INTEGER, value TEXT)',
      'INSERT OR IGNORE INTO object VALUES (1, 0, hex(randomblob(250)))',
    ]);
    await this.#db.databases.configure('main', { protocol: 'chain' });
  }

  /** Returns all nodes, starting with the one that chooses the replication chain's members. */
  async coordinatorFirst(): Promise<readonly NodeSpec[]> {
    let id: string | null = null;
    await this.#until('there is a coordinator', async (node) => {
      id = (await chainOf(ask(node)))?.coordinator ?? id;
      return id !== null;
    });
    return this.nodes.toSorted((a, b) => Number(b.id === id) - Number(a.id === id));
  }

  /** Sets the members of the chain, from head to tail. */
  async useChain(members: readonly NodeSpec[]): Promise<void> {
    const order = members.map(({ id }) => id);
    await this.#db.databases.configure('main', { chain: { order } });
    await this.#until(
      `the chain is ${order.join()}`,
      async (node) =>
        (await chainOf(ask(node)))?.order.join() === order.join() &&
        (!members.includes(node) || (await isReady(ask(node)))),
    );
  }

  /** Switches the database to Raft, and transfers leadership to `leader`. */
  async useRaft(leader: NodeSpec): Promise<void> {
    await this.#db.databases.configure('main', { protocol: 'raft' });
    await this.#until('Raft is ready', (node) => isReady(ask(node)));
    if ((await leaderOf(ask(leader))) !== leader.id)
      await this.#db.cluster.transferLeadership(leader.id);
    await this.#until(
      `${leader.id} is the leader`,
      async (node) => (await leaderOf(ask(node))) === leader.id,
    );
  }

  /**
   * Sets the rate limit of every running node (0 for no limit). Returns each node's message counts
   * and CPU time since the previous call.
   */
  async setCap(cap: number): Promise<ReadonlyMap<NodeSpec, Usage>> {
    const answers = [...this.#running].map(
      async ([node, child]) => [node, await child.ask({ cap })] as const,
    );
    return new Map(await Promise.all(answers));
  }

  /** Kills the node with SIGKILL. */
  async kill(node: NodeSpec): Promise<void> {
    const child = this.#running.get(node);
    this.#running.delete(node);
    await child?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.kill(node)));
    await this.#db.close();
  }

  async #until(what: string, holds: (node: NodeSpec) => Promise<boolean>): Promise<void> {
    const { signal } = this.context;
    for (const node of this.nodes) await until(what, signal, () => holds(node));
    signal.throwIfAborted();
  }
}

/** Returns the URL and timeout for requests to a node. */
export function ask({ http }: NodeSpec): { readonly url: string; readonly timeoutMs: number } {
  return { url: `http://${http}`, timeoutMs: 5000 };
}

/** Like `items.at(index)`, but throws if there is no such item. */
export function itemAt<T>(items: readonly T[], index: number): T {
  const item = items.at(index);
  if (item === undefined)
    throw new Error(`Index ${index} is outside a list of ${items.length} items`);
  return item;
}
