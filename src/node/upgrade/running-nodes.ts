import { connect } from 'node:net';

import { parseAddress } from '../../base/pure/address.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import {
  decodePreamble,
  encodePreamble,
  PROTOCOL_VERSION,
} from '../../replication/peer/handshake.ts';
import type { Config } from '../../replication/raft/config.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';

/** The version of the peer protocol in release 0.1. */
const OLD_PROTOCOL = 1;

/**
 * Refuses the upgrade while the other nodes can go on with release 0.1, so that this node can still
 * return to them. No data depends on this check: a converted node is like a stopped one to them.
 *
 * @throws {QuorliteError} `wrong-version`
 */
export async function refuseWhileMajorityRuns(
  config: Config,
  self: string,
  timeoutMs: number,
): Promise<void> {
  const others = config.members.filter(({ id }) => id !== self);
  const versions = await Promise.all(
    others.map(({ peerAddress }) => protocolAt(peerAddress, timeoutMs)),
  );
  const running = others.filter((_, at) => versions[at] === OLD_PROTOCOL).map(({ id }) => id);
  if (!hasQuorum(config, (id) => running.includes(id))) return;
  throw new QuorliteError(
    'wrong-version',
    `the cluster still runs release 0.1 on ${running.join(', ')}. ` +
      'Stop all nodes, then start them with this release',
  );
}

/** Returns the protocol version of the node at `address`, or null if it does not answer. */
function protocolAt(address: Address, timeoutMs: number): Promise<number | null> {
  const target = parseAddress(address);
  if (target === null) return Promise.resolve(null);
  const { promise, resolve } = Promise.withResolvers<number | null>();
  const socket = connect({ ...target, timeout: timeoutMs });
  const nonce = new Uint8Array(16);
  socket.write(
    encodePreamble({ version: PROTOCOL_VERSION, channel: 'control', secret: false, nonce }),
  );
  socket.once('data', (bytes: Buffer) => resolve(decodePreamble(bytes)?.version ?? null));
  for (const event of ['error', 'timeout', 'close']) socket.on(event, () => resolve(null));
  return promise.finally(() => socket.destroy());
}
