/** Where reads go that must not wait for a sick disk. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { below, type Random } from '../../base/pure/prng.ts';
import type { Replica } from '../../replication/replica/replica.ts';

/** Returns another node that can answer a linearizable read, or null if none is known. */
export function otherReader(parts: {
  readonly replica: Replica;
  readonly random: Random;
  readonly self: () => NodeId;
  readonly isSick?: (id: NodeId) => boolean;
}): NodeId | null {
  const { replica, random, self, isSick } = parts;
  if (!replica.isChain) return replica.leadership.leader;
  const others = replica.core.config.voters.filter((id) => id !== self());
  const well = others.filter((id) => isSick?.(id) !== true);
  const choices = well.length > 0 ? well : others;
  return choices.length === 0 ? null : (choices[below(random, choices.length)] as NodeId);
}

/** Returns the error for a node that has forwarded a read. After `not-leader`, it asks another. */
export function forwardedReadError(replica: Replica, error: QuorliteError): QuorliteError {
  const isSick = replica.isLeftBehind && error.code === 'not-ready';
  return isSick ? new QuorliteError('not-leader', error.message) : error;
}
