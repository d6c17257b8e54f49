/**
 * A witness or a replica needs no archive, and without one it cannot know whether its cluster was
 * set back. Its commands change the catalog all the same, so each passes a voter's `WriteBarrier`.
 */

import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isVoter } from '../../replication/raft/quorum.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { Parts } from './parts.ts';
import { Peers } from './peers.ts';

/** The question is the time limit in ms. The answer is the text of a refusal, or empty. */
type BarrierPeers = Peers<number>;

/** Lets other nodes pass this node's barrier, and this node pass theirs if it needs that. */
export function relayBarrier(parts: Parts): void {
  const { node } = parts;
  const peers: BarrierPeers = new Peers(node, TOPIC.passBarrier, (ms) => answer(parts, ms));
  if (node.options.isArchived === true) return;
  node.writeBarrier.admission = (timeoutMs) =>
    node.isWitness || node.host.self.role === 'replica' ? pass(parts, peers, timeoutMs) : null;
}

async function answer({ node, agent }: Parts, timeoutMs: number): Promise<Uint8Array> {
  if (node.options.isArchived !== true) return NO_BYTES;
  // A voter that is cut off may not have heard of a refusal.
  await agent.catchUp(timeoutMs);
  await node.writeBarrier.delay();
  return encodeText(node.writeBarrier.refusal()?.message ?? '');
}

/** @throws {QuorliteError} the voter's refusal; `unavailable`; as `Agent.catchUp` */
async function pass({ node, agent }: Parts, peers: BarrierPeers, timeoutMs: number): Promise<void> {
  const ask = async (voter: NodeId): Promise<string> => {
    try {
      return decodeText(await peers.ask(voter, timeoutMs, { timeoutMs }));
    } catch (error) {
      // Release 0.7 has no barrier, and says that it lacks a handler.
      if (hasCode(error, 'not-ready')) return '';
      throw error;
    }
  };
  // A voter can be reached once the catalog has a leader.
  await agent.catchUp(timeoutMs);
  const voters = peers.others.filter((id) => isVoter(node.host.config, id));
  const refusal = await Promise.any(voters.map(ask)).catch((cause: unknown) => {
    throw new QuorliteError('unavailable', 'Cannot change the cluster: no voter answers', {
      cause,
    });
  });
  if (refusal !== '') throw new QuorliteError('not-ready', refusal);
}
