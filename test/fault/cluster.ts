import { mkdtemp, rm } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import {
  localCluster,
  type NodeExit,
  type NodeLine,
  NodeProcess,
  type NodeSpec,
} from '../../src/cli/processes.ts';
import { poll } from '../cluster/poll.ts';
import { send } from './sql.ts';

/** Share a compile cache between clusters and test runs. It halves the startup time of nodes. */
process.env['NODE_COMPILE_CACHE'] ??= path.join(
  import.meta.dirname,
  '../../node_modules/.cache/quorlite-test',
);

/**
 * An election timeout that is longer than the stalls of a process on a busy machine. A killed
 * leader is still replaced at once, because its connections close.
 */
export const ELECTION_MS = 3000;

/** `serve` arguments that keep a busy machine from causing elections. */
export const STABLE_LEADER: readonly string[] = ['--election-timeout', `${ELECTION_MS}ms`];

/** The timeout of one readiness check. */
const ANSWER_MS = 2000;
/** A running node answers /status within this time, even on a busy machine. */
const STATUS_MS = 10_000;
/** Enough time to start three processes, or for several elections, on a busy machine. */
const READY_MS = 60_000;

/** A node's state, as reported by /status. */
export interface NodeState {
  readonly role: string;
  readonly term: number;
  /** The leader's id, or an empty string if the node knows no leader. */
  readonly leader: string;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly diskLow: boolean;
}

/** The leader's node index and term. */
export interface Lead {
  readonly at: number;
  readonly term: number;
}

/** Returns the specs of the nodes whose data is to be in `directory`. */
type MakeSpecs = (directory: string) => readonly NodeSpec[] | Promise<readonly NodeSpec[]>;

/** A cluster of real processes. Disposing kills them and removes their directory. */
export class FaultCluster implements AsyncDisposable {
  readonly nodes: readonly NodeProcess[];
  readonly directory: string;
  readonly lines: NodeLine[] = [];
  readonly exits: NodeExit[] = [];

  constructor(directory: string, specs: readonly NodeSpec[]) {
    this.directory = directory;
    const onLine = (line: NodeLine): void => void this.lines.push(line);
    const onExit = (exit: NodeExit): void => void this.exits.push(exit);
    this.nodes = specs.map((spec) => new NodeProcess(spec, { onLine, onExit }));
  }

  /** Returns the nodes from `makeSpecs`, and starts none of them. */
  static async prepare(makeSpecs: MakeSpecs = stableSpecs): Promise<FaultCluster> {
    const directory = await mkdtemp(path.join(os.tmpdir(), 'quorlite-fault-'));
    return new FaultCluster(directory, await makeSpecs(directory));
  }

  /**
   * Starts the nodes from `makeSpecs` (by default, three on loopback) and waits until they are
   * ready. If `count` is given, starts only the first `count` nodes.
   */
  static async start(
    makeSpecs: MakeSpecs = stableSpecs,
    count: number = Infinity,
  ): Promise<FaultCluster> {
    await using undo = new AsyncDisposableStack();
    const cluster = undo.use(await FaultCluster.prepare(makeSpecs));
    const started = cluster.nodes.slice(0, count);
    for (const node of started) node.start();
    await cluster.ready(...started.keys());
    undo.move();
    return cluster;
  }

  get urls(): readonly string[] {
    return this.nodes.map(({ url }) => url);
  }

  node(at: number): NodeProcess {
    const node = this.nodes[at];
    if (node === undefined) throw new RangeError(`There is no node ${at}`);
    return node;
  }

  url(at: number): string {
    return this.node(at).url;
  }

  /** Returns the node's output so far. */
  output(at: number): string {
    const { id } = this.node(at).spec;
    const own = this.lines.filter((line) => line.id === id);
    return own.map(({ text }) => text).join('\n');
  }

  /** Sends a signal to a running node. */
  signal(at: number, name: NodeJS.Signals): void {
    const { pid } = this.node(at);
    if (pid === null) throw new Error(`Node ${at} is not running`);
    process.kill(pid, name);
  }

  /** Kills the given nodes simultaneously with SIGKILL. */
  async kill(...which: readonly number[]): Promise<void> {
    await Promise.all(which.map((at) => this.node(at).kill()));
  }

  /** Starts the given nodes and waits until they are ready. Throws if one exits. */
  async restart(...which: readonly number[]): Promise<void> {
    for (const at of which) this.node(at).start();
    await this.ready(...which);
  }

  /** Waits until the given nodes (default: all) have applied all committed entries. */
  async ready(...which: readonly number[]): Promise<void> {
    const asked = which.length > 0 ? which : this.nodes.map((_, at) => at);
    for (const at of asked) {
      const { url } = this.node(at);
      await poll(
        `node ${at} to be ready`,
        async () => {
          if (!this.node(at).running) throw new Error(`Node ${at} exited: ${this.output(at)}`);
          const target = `${url}/readyz?sync&timeout=${ANSWER_MS}ms`;
          return (await send(target, null, ANSWER_MS)).status === 200 || null;
        },
        READY_MS,
      );
    }
  }

  /** Returns the state that the node reports, or null if it does not respond. */
  async state(at: number): Promise<NodeState | null> {
    return stateOf(this.url(at));
  }

  /** Waits until the given nodes (default: all) agree on a leader. */
  async leader(...which: readonly number[]): Promise<Lead> {
    const asked = which.length > 0 ? which : this.nodes.map((_, at) => at);
    const look = async (): Promise<Lead | null> => {
      const states = await Promise.all(asked.map((at) => this.state(at)));
      const [first] = states;
      if (first === undefined || first === null || first.leader === '') return null;
      const agree = states.every(
        (state) => state?.leader === first.leader && state.term === first.term,
      );
      const at = this.nodes.findIndex(({ spec }) => spec.id === first.leader);
      const leads = states[asked.indexOf(at)]?.role === 'Leader';
      return agree && leads ? { at, term: first.term } : null;
    };
    return poll('a leader', look, READY_MS);
  }

  /** Returns the indexes of all nodes except the given ones. */
  others(...than: readonly number[]): readonly number[] {
    return this.nodes.map((_, at) => at).filter((at) => !than.includes(at));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill(...this.nodes.keys());
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** Returns the specs of three nodes on free loopback ports. */
export async function loopbackSpecs(
  directory: string,
  args: readonly string[],
): Promise<readonly NodeSpec[]> {
  return localCluster({ directory, ports: await findFreePorts(6), args });
}

/** Returns the specs of three loopback nodes whose leader survives short stalls of the machine. */
export function stableSpecs(directory: string): Promise<readonly NodeSpec[]> {
  return loopbackSpecs(directory, STABLE_LEADER);
}

/** Returns the state that the node reports, or null if it does not respond. */
export async function stateOf(url: string): Promise<NodeState | null> {
  try {
    const { text } = await send(`${url}/status`, null, STATUS_MS);
    const { store, quorlite } = JSON.parse(text) as StatusDocument;
    const {
      state: role,
      term,
      first_log_index: firstIndex,
      last_log_index: lastIndex,
    } = store.raft;
    const leader = store.leader.node_id;
    return { role, term, firstIndex, lastIndex, leader, diskLow: quorlite.disk_low };
  } catch {
    // The node is down, paused or still starting.
    return null;
  }
}

interface StatusDocument {
  readonly store: {
    readonly raft: {
      readonly state: string;
      readonly term: number;
      readonly first_log_index: number;
      readonly last_log_index: number;
    };
    readonly leader: { readonly node_id: string };
  };
  readonly quorlite: { readonly disk_low: boolean };
}
