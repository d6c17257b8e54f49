import { isLoopback } from '../../base/pure/address.ts';
import type { NodeFigures } from '../../base/pure/node-figures.ts';
import type { Problem } from '../../base/pure/problems/problem.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { ArchiveStatus } from '../../cluster/archive/archiver.ts';
import type { ScrubReport } from '../../cluster/scrub/report.ts';
import type { SidecarStatus } from '../../programs/sidecar/status.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';

const ANSWER_MS = 15_000;

/** The parts of `/status` that are checked. */
interface Status {
  readonly node: { readonly current_time: string };
  readonly http: { readonly auth: string };
  readonly store: {
    readonly node_id: string;
    readonly election_timeout: string;
    /** The node's role in `main`. */
    readonly raft: { readonly state: string; readonly term: number };
  };
  /** Release 0.7 lacks these two. `figures` is null while the node is not a member. */
  readonly problems?: readonly Problem[];
  readonly figures?: NodeFigures | null;
  readonly application?: object;
  readonly redundancy?: RedundancyReport;
  readonly scrub?: ScrubReport;
  readonly sidecar?: Pick<SidecarStatus, 'state' | 'tables'>;
  /** Release 0.3 does not check its archive, and leaves out `isHealthy` and `losses`. */
  readonly archive?: Omit<ArchiveStatus, 'isHealthy' | 'losses'> & Partial<ArchiveStatus>;
}

/** The status and the clock offset collected from one node. */
export interface Observation {
  readonly status: Status;
  /** The number of other members that are connected to the node. */
  readonly connected: number;
  /** The node's clock minus this machine's clock, accurate to half of the round-trip time. */
  readonly offsetMs: number;
  readonly roundTripMs: number;
}

/** Returns the JSON that any node gives for a route. @throws {Error} on failure */
export type AskJson = (target: string, timeoutMs: number) => Promise<unknown>;

/** Returns the text that one node gives for a route. @throws {Error} on failure */
type Read = (path: string, query: Readonly<Record<string, string>>) => Promise<string>;

/** Whether the node has a release without a list of problems. */
export function isOlder({ status }: Observation): boolean {
  return status.problems === undefined;
}

/** Fetches one node's status, without retries. @throws {Error} on failure */
export function observe(port: HttpPort, timeoutMs: number = ANSWER_MS): Promise<Observation> {
  return observeWith((path, query) => get(port, targetOf(path, query), timeoutMs));
}

/**
 * Observes a member that serves HTTP only on its own machine, through the node of `port`. Returns
 * null for any other member, or if that fails, as it does with nodes of release 0.4.
 */
export async function observeThrough(
  port: HttpPort,
  { id, url, reachable }: NodeInfo,
  timeoutMs: number = ANSWER_MS,
): Promise<Observation | null> {
  if (!reachable || !isLoopback(url.replace(/^\w+:\/\//, ''))) return null;
  const read: Read = (path, query) => get(port, targetOf(path, { ...query, node: id }), timeoutMs);
  const observation = await observeWith(read).catch(() => null);
  return observation?.status.store.node_id === id ? observation : null;
}

/** Observes the node whose documents `read` returns. */
export async function observeWith(read: Read): Promise<Observation> {
  const sentMs = Date.now();
  const status = JSON.parse(await read('/status', {})) as Status;
  const roundTripMs = Date.now() - sentMs;
  const offsetMs = Date.parse(status.node.current_time) - sentMs - roundTripMs / 2;
  const connected = status.figures?.connected ?? (await countConnections(read));
  return { status, connected, offsetMs, roundTripMs };
}

/** Asks a node that gives no figures. The count tells whether it is cut off. */
async function countConnections(read: Read): Promise<number> {
  const text = await read('/nodes', { ver: '2', nonvoters: 'true', timeout: '1s' });
  const { nodes } = JSON.parse(text) as { nodes: readonly Pick<NodeInfo, 'reachable'>[] };
  return Math.max(0, nodes.filter(({ reachable }) => reachable).length - 1);
}

function targetOf(path: string, query: Readonly<Record<string, string>>): string {
  const parameters = new URLSearchParams(query).toString();
  return parameters === '' ? path : `${path}?${parameters}`;
}

async function get(port: HttpPort, target: string, timeoutMs: number): Promise<string> {
  const outcome = await port.ask(null, target, timeoutMs);
  if (outcome.kind !== 'answered') throw outcome.reason;
  if (outcome.status === 200) return outcome.text;
  throw new Error(`Cannot read ${target}: ${outcome.status} ${outcome.text.trim()}`);
}
