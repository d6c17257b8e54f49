import type { Protocol } from '../../base/pure/chain-policy.ts';
import { connect } from '../../sdk/remote/connect.ts';

/** Timeout for changing the protocol. It is long because the conversion copies the database. */
const CONVERSION_MS = 60_000;

/**
 * Switches the database `main` of a local cluster to the given replication protocol, if needed.
 *
 * @throws {QuorliteError} if the protocol cannot be changed
 */
export async function setMainProtocol(urls: readonly string[], protocol: Protocol): Promise<void> {
  await using db = connect({ nodes: urls, timeoutMs: CONVERSION_MS });
  await db.databases.configure('main', { protocol });
}
