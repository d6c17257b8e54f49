import type { ArchiveStatus } from '../../../cluster/archive/archiver.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import type { Reported } from '../../sidecar/health.ts';

const ANSWER_MS = 15_000;

/** The parts of `/status` that are checked. */
interface Status {
  readonly node: { readonly current_time: string };
  readonly http: { readonly auth: string };
  readonly store: { readonly node_id: string; readonly election_timeout: string };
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

/** Fetches one node's status and metrics, without retries. @throws {Error} on failure */
export async function observe(port: HttpPort): Promise<Observation> {
  const metrics = await get(port, '/metrics');
  const sentMs = Date.now();
  const status = JSON.parse(await get(port, '/status')) as Status;
  const roundTripMs = Date.now() - sentMs;
  const offsetMs = Date.parse(status.node.current_time) - sentMs - roundTripMs / 2;
  return { status, metrics, offsetMs, roundTripMs };
}

/**
 * Extracts the samples of the metric `quorlite_<name>` from Prometheus text. `database` is the
 * value of a sample's database label, or an empty string if it has none.
 */
export function samplesOf(
  metrics: string,
  name: string,
): readonly { readonly database: string; readonly value: number }[] {
  const pattern = new RegExp(`^quorlite_${name}(?:\\{database="(.*)"\\})? (\\S+)$`, 'gm');
  return [...metrics.matchAll(pattern)].map(([, database = '', value]) => ({
    database,
    value: Number(value),
  }));
}

async function get(port: HttpPort, target: string): Promise<string> {
  const outcome = await port.ask(null, target, ANSWER_MS);
  if (outcome.kind !== 'answered') throw outcome.reason;
  if (outcome.status === 200) return outcome.text;
  throw new Error(`Cannot read ${target}: ${outcome.status} ${outcome.text.trim()}`);
}
