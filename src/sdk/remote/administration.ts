import type { RedundancyOptions, RedundancyReport } from '../../base/pure/redundancy.ts';
import type { RemovalOptions } from '../api/cluster.ts';
import type { Send, Task } from './sender.ts';

/** A member of the cluster. */
export interface NodeInfo {
  readonly id: string;
  /** Base URL of the node's HTTP API. Empty if unknown. */
  readonly url: string;
  readonly peerAddress: string;
  readonly version: string;
  readonly voter: boolean;
  /** Present for a voter that stores no data. */
  readonly witness?: true;
  readonly reachable: boolean;
  readonly leader: boolean;
  /** Why the node is unreachable. Empty if it is reachable. */
  readonly error: string;
}

/** The hash of one node's database at the log index being compared. */
export interface NodeHash {
  readonly id: string;
  readonly url: string;
  /** Null if the node could not provide a hash; `error` then holds the reason. */
  readonly hash: string | null;
  readonly error: string | null;
}

/** The result of `verify`. The replicas are identical if all hashes are equal. */
export interface Verification {
  readonly index: number;
  readonly nodes: readonly NodeHash[];
}

/** The result of removing old snapshots, with rqlite's field names. */
export interface Reaped {
  readonly snapshots_reaped: number;
  readonly wals_checkpointed: number;
}

/** Options for checking that all nodes have the same data. */
export interface VerifyOptions {
  readonly timeoutMs?: number;
  /** Make each node compute its hash by reading the whole database, not from stored checksums. */
  readonly full?: boolean;
}

const TIMEOUT_MS = 30_000;

/** Inspects and manages the nodes of a cluster. */
export class Administration {
  readonly #send: Send;

  constructor(send: Send) {
    this.#send = send;
  }

  /** Returns the status of the responding node as a JSON document. */
  status(): Promise<unknown> {
    return this.get('/status');
  }

  /** Fetches a JSON document from a node, such as `/debug/vars`. */
  get(target: string): Promise<unknown> {
    return this.#ask({ target });
  }

  /** Posts to a route that must not run twice, and returns its JSON document. */
  postOnce(target: string, timeoutMs: number): Promise<unknown> {
    const retryForMs = Math.min(timeoutMs, TIMEOUT_MS);
    return this.#ask({
      method: 'POST',
      target,
      timeoutMs,
      retryForMs,
      isOnce: true,
      usesFullTimeout: true,
    });
  }

  /**
   * Compacts the node's replicated log. `trailing` is the number of recent entries to keep. If it
   * is null, the node uses its own setting.
   */
  async snapshot(trailing: number | null): Promise<void> {
    const target = trailing === null ? '/snapshot' : `/snapshot?trailing_logs=${trailing}`;
    await this.#ask({ method: 'POST', target, usesFullTimeout: true });
  }

  /** Removes the node's old snapshots and returns how many were removed. */
  async reap(): Promise<Reaped> {
    const task = { method: 'POST', target: '/reap', usesFullTimeout: true } as const;
    return (await this.#ask(task)) as Reaped;
  }

  /** Returns all members, including read replicas, and whether each is reachable. */
  async nodes(): Promise<readonly NodeInfo[]> {
    const document = await this.#ask({ target: '/nodes?ver=2&nonvoters' });
    return (document as { readonly nodes: readonly NodeDocument[] }).nodes.map(toNode);
  }

  /** Returns a hash of each node's database, all taken at the same log index. */
  async verify({ full = false, timeoutMs = TIMEOUT_MS }: VerifyOptions): Promise<Verification> {
    const target = `/verify?timeout=${timeoutMs}ms${full ? '&full' : ''}`;
    const document = await this.#ask({ method: 'POST', target, timeoutMs, usesFullTimeout: true });
    const { index, nodes } = document as VerificationDocument;
    return { index, nodes: nodes.map(({ api_addr: url, ...node }) => ({ ...node, url })) };
  }

  /** Returns which losses of nodes the cluster would survive. */
  async redundancy({ limit, timeoutMs }: RedundancyOptions = {}): Promise<RedundancyReport> {
    const query = new URLSearchParams();
    if (limit !== undefined) query.set('limit', String(limit));
    if (timeoutMs !== undefined) query.set('timeout', `${timeoutMs}ms`);
    const target = query.size === 0 ? '/redundancy' : `/redundancy?${query.toString()}`;
    return (await this.#ask({ target })) as RedundancyReport;
  }

  /** Removes a node from the cluster. Does nothing if it has already been removed. */
  async remove(id: string, { acceptLoss }: RemovalOptions = {}): Promise<void> {
    const target = acceptLoss === true ? '/remove?accept_loss' : '/remove';
    await this.#ask({ method: 'DELETE', target, body: JSON.stringify({ id }) });
  }

  /** Deletes a stored loss, if it still exists. */
  async dismissLoss(id: number): Promise<void> {
    await this.#ask({ method: 'DELETE', target: `/problems/${id}` });
  }

  /**
   * Transfers leadership to the node whose id is `to`, and waits until the transfer is complete. If
   * `to` is null, the current leader chooses its successor.
   */
  async transferLeadership(to: string | null): Promise<void> {
    const body = to === null ? null : JSON.stringify({ id: to });
    await this.#ask({ method: 'POST', target: '/leader?wait', body });
  }

  async #ask(task: Partial<Task> & Pick<Task, 'target'>): Promise<unknown> {
    const defaults = { method: 'GET', body: null, timeoutMs: TIMEOUT_MS, signal: null } as const;
    const { text } = await this.#send({ ...defaults, ...task });
    return text === '' ? null : (JSON.parse(text) as unknown);
  }
}

/** A node in the response of `/nodes`, which omits empty fields. */
export interface NodeDocument {
  readonly id: string;
  readonly api_addr?: string;
  readonly addr?: string;
  readonly version?: string;
  readonly voter: boolean;
  readonly witness?: true;
  readonly reachable: boolean;
  readonly leader: boolean;
  readonly error?: string;
}

interface VerificationDocument {
  readonly index: number;
  readonly nodes: readonly {
    readonly id: string;
    readonly api_addr: string;
    readonly hash: string | null;
    readonly error: string | null;
  }[];
}

/** Converts a node in the response of `/nodes` or `/leader`. */
export function toNode(node: NodeDocument): NodeInfo {
  const { id, api_addr: url = '', addr: peerAddress = '', version = '', error = '' } = node;
  const { voter, witness, reachable, leader } = node;
  return {
    id,
    url,
    peerAddress,
    version,
    voter,
    ...(witness && { witness }),
    reachable,
    leader,
    error,
  };
}
