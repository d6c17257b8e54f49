import type { Protocol } from '../base/pure/chain-policy.ts';
import { abortable } from '../base/system/abortable.ts';
import { isTransient } from '../base/system/failures.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { retry } from '../base/system/waiting.ts';
import { connect } from '../sdk/remote/connect.ts';
import { SLOW_CLUSTER_MS } from './local-cluster.ts';

const PAUSES = { pauseMs: 250, pauseMsMax: 2000 };

/**
 * Switches the database `main` of a local cluster to the given replication protocol, if needed.
 *
 * @throws {QuorliteError} if the protocol cannot be changed
 */
export async function setMainProtocol(
  urls: readonly string[],
  protocol: Protocol,
  signal: AbortSignal,
): Promise<void> {
  await using db = connect({ nodes: urls, timeoutMs: SLOW_CLUSTER_MS });
  const clock = SYSTEM_CLOCK;
  const deadline = clock.now() + SLOW_CLUSTER_MS;
  // A slow cluster can lose its leader again. To set the protocol twice does no harm.
  await retry({ ...PAUSES, clock, deadline, signal, when: isTransient }, () =>
    abortable(() => db.databases.configure('main', { protocol }), signal),
  );
}
