/**
 * A cluster under test. quorlite and rqlite serve the same HTTP API, so only the code that starts
 * and stops their processes differs.
 */
import { setTimeout as pause } from 'node:timers/promises';

import type { Target } from '../load/connection.ts';
import type { Role } from '../workloads/workload.ts';

/** A running node. */
export interface ServerNode {
  readonly target: Target;
  readonly pid: number;
}

/** A cluster of local processes. Disposing stops them but keeps their data directory. */
export interface Cluster extends AsyncDisposable {
  readonly name: string;
  /** An error message if a node has exited unexpectedly, otherwise null. */
  readonly problem: string | null;
  readonly nodes: readonly ServerNode[];
  /** Sends SIGKILL and waits for the process to exit. */
  kill(node: ServerNode): Promise<void>;
  /** Restarts the stopped nodes. */
  revive(): Promise<void>;
}

/** The nodes, grouped by their current role. */
export interface Roles {
  readonly leader: ServerNode;
  readonly followers: readonly ServerNode[];
}

const READY_MS = 30_000;
const ASK_MS = 2000;
const POLL_MS = 20;

/** Returns the node's base URL, such as `http://host:port`. */
export function urlOf({ target }: ServerNode): string {
  return `${target.ca === undefined ? 'http' : 'https'}://${target.host}:${target.port}`;
}

/**
 * Waits until every node is ready and reports the same leader.
 *
 * @throws {Error} after 30 seconds, or if a node exits
 */
export async function findRoles(cluster: Cluster, signal: AbortSignal): Promise<Roles> {
  const untilMs = performance.now() + READY_MS;
  for (;;) {
    if (cluster.problem !== null) throw new Error(cluster.problem);
    const roles = await askRoles(cluster.nodes);
    if (roles !== null) return roles;
    if (performance.now() > untilMs) {
      const seconds = READY_MS / 1000;
      throw new Error(`Cannot measure ${cluster.name}: it has no leader after ${seconds} s`);
    }
    await pause(POLL_MS, undefined, { signal });
  }
}

/** Returns the node that receives a workload's requests. */
export function targetOf({ leader, followers }: Roles, role: Role): ServerNode {
  return role === 'leader' ? leader : (followers[0] ?? leader);
}

async function askRoles(nodes: readonly ServerNode[]): Promise<Roles | null> {
  const answers = await Promise.all(nodes.map(async (node) => askLeader(node, nodes.length)));
  const [url] = answers;
  if (url === undefined || url === null || answers.some((answer) => answer !== url)) return null;
  const leader = nodes.find((node) => urlOf(node) === url);
  if (leader === undefined) return null;
  return { leader, followers: nodes.filter((node) => node !== leader) };
}

/**
 * Asks `node` for the leader's URL. Returns null if `node` is not ready, or cannot reach all
 * `count` members.
 */
async function askLeader(node: ServerNode, count: number): Promise<string | null> {
  const get = async (path: string): Promise<Response> =>
    fetch(`${urlOf(node)}${path}`, { signal: AbortSignal.timeout(ASK_MS) });
  try {
    const ready = await get('/readyz');
    await ready.arrayBuffer();
    if (!ready.ok) return null;
    const answer = await get('/nodes');
    if (!answer.ok) return null;
    const members = Object.values((await answer.json()) as Record<string, Member>);
    if (members.length < count || members.some(({ reachable }) => reachable !== true)) return null;
    return members.find(({ leader }) => leader === true)?.api_addr ?? null;
  } catch {
    // Requests can fail during startup or an election. The caller retries until its deadline.
    return null;
  }
}

interface Member {
  readonly api_addr?: string;
  readonly reachable?: boolean;
  readonly leader?: boolean;
}
