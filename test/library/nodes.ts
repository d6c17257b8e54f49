import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { open, type OpenOptions, type Quorlite } from '../../src/index.ts';
import { ELECTION_TIMEOUT_MS, until } from '../cluster/nodes.ts';

/** An in-process cluster whose nodes are started with the library's `open()`. */
export class LibraryCluster implements AsyncDisposable {
  readonly root: string;
  readonly peers: readonly string[];
  /** The HTTP addresses of the nodes. */
  readonly urls: readonly string[];
  readonly nodes: Quorlite[] = [];

  constructor(root: string, addresses: readonly string[]) {
    this.root = root;
    this.peers = addresses.slice(0, addresses.length / 2);
    this.urls = addresses.slice(addresses.length / 2);
  }

  /** Starts `count` nodes and waits until all are ready. */
  static async start(count: number, options: Partial<OpenOptions> = {}): Promise<LibraryCluster> {
    const root = await mkdtemp(join(tmpdir(), 'quorlite-library-'));
    const ports = await findFreePorts(2 * count);
    const cluster = new LibraryCluster(
      root,
      ports.map((port) => `127.0.0.1:${port}`),
    );
    const opened = cluster.peers.map((_, at) => cluster.open(at, options));
    cluster.nodes.push(...(await Promise.all(opened)));
    return cluster;
  }

  /** Starts or restarts the node with index `at`. */
  open(at: number, options: Partial<OpenOptions> = {}): Promise<Quorlite> {
    const { peers, root } = this;
    const directory = join(root, `n${at + 1}`);
    const listen = peers[at] ?? '';
    const http = { listen: this.urls[at] ?? '' };
    const own = { directory, id: `n${at + 1}`, listen, peers, http };
    return open({ ...own, electionTimeoutMs: ELECTION_TIMEOUT_MS, ...options });
  }

  /** The database on node `at`. */
  node(at: number): Quorlite {
    const node = this.nodes[at];
    if (node === undefined) throw new Error(`There is no node ${at}`);
    return node;
  }

  /** Creates an empty directory that is removed with the cluster. */
  folder(): Promise<string> {
    return mkdtemp(join(this.root, 'folder-'));
  }

  /** Waits until a leader is known, and returns its position in `nodes`. */
  async leader(): Promise<number> {
    const leader = await until('a leader', () => this.node(0).cluster.leader());
    return Number(leader.id.slice(1)) - 1;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Close the nodes one at a time. A closing leader hands leadership to another node, and would
    // wait in vain if that node were closing too.
    for (const node of this.nodes) await node.close();
    await rm(this.root, { recursive: true, force: true });
  }
}
