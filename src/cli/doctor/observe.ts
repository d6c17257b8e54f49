import { isLoopback } from '../../base/pure/address.ts';
import type { KubernetesProblem, UnprotectedFile } from '../../base/pure/application-report.ts';
import type { Problem } from '../../base/pure/problems/problem.ts';
import type { RedundancyReport } from '../../base/pure/redundancy.ts';
import type { ArchiveStatus } from '../../cluster/archive/archiver.ts';
import type { ByWorkKind, WorkSummary } from '../../cluster/background/reports.ts';
import type { ScrubReport } from '../../cluster/scrub/report.ts';
import type { OpenVolume } from '../../node/local-users.ts';
import type { Reported } from '../../programs/sidecar/health.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import type { HttpPort } from '../../sdk/remote/http-port.ts';

const ANSWER_MS = 15_000;

/** The parts of `/status` that are checked. */
interface Status {
  readonly node: { readonly current_time: string };
  readonly http: { readonly auth: string };
  readonly store: { readonly node_id: string; readonly election_timeout: string };
  readonly unprotected_files?: readonly UnprotectedFile[];
  readonly kubernetes_problems?: readonly KubernetesProblem[];
  readonly open_volumes?: readonly OpenVolume[];
  /** Release 0.7 has no list of problems. */
  readonly problems?: readonly Problem[];
  readonly application?: object;
  readonly background?: { readonly all: ByWorkKind<WorkSummary> };
  readonly redundancy?: RedundancyReport;
  readonly recovery_losses?: readonly string[];
  readonly scrub?: ScrubReport;
  readonly sidecar?: Reported;
  /** Release 0.3 does not check its archive, and leaves out `isHealthy` and `losses`. */
  readonly archive?: Omit<ArchiveStatus, 'isHealthy' | 'losses'> & Partial<ArchiveStatus>;
}

/** The status, metrics and clock offset collected from one node. */
export interface Observation {
  readonly status: Status;
  /** The text of `/metrics`. */
  readonly metrics: string;
  /** The node's clock minus this machine's clock, accurate to half of the round-trip time. */
  readonly offsetMs: number;
  readonly roundTripMs: number;
}

/** Returns the JSON that any node gives for a route. @throws {Error} on failure */
export type AskJson = (target: string, timeoutMs: number) => Promise<unknown>;

/** Fetches one node's status and metrics, without retries. @throws {Error} on failure */
export function observe(port: HttpPort, timeoutMs: number = ANSWER_MS): Promise<Observation> {
  return observeWith((path) => get(port, path, timeoutMs));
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
  const query = `?node=${encodeURIComponent(id)}`;
  const read = (path: string): Promise<string> => get(port, path + query, timeoutMs);
  const observation = await observeWith(read).catch(() => null);
  return observation?.status.store.node_id === id ? observation : null;
}

/** Observes the node whose documents `read` returns. */
export async function observeWith(read: (path: string) => Promise<string>): Promise<Observation> {
  const metrics = await read('/metrics');
  const sentMs = Date.now();
  const status = JSON.parse(await read('/status')) as Status;
  const roundTripMs = Date.now() - sentMs;
  const offsetMs = Date.parse(status.node.current_time) - sentMs - roundTripMs / 2;
  return { status, metrics, offsetMs, roundTripMs };
}

async function get(port: HttpPort, target: string, timeoutMs: number): Promise<string> {
  const outcome = await port.ask(null, target, timeoutMs);
  if (outcome.kind !== 'answered') throw outcome.reason;
  if (outcome.status === 200) return outcome.text;
  throw new Error(`Cannot read ${target}: ${outcome.status} ${outcome.text.trim()}`);
}
