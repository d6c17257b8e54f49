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

/** The `RELEASE_FORMAT` from which nodes have a barrier, and answer questions about it. */
const BARRIER_FORMAT = 8;

/** Lets other nodes pass this node's barrier, and this node pass theirs if it needs that. */
export function relayBarrier(parts: Parts): void {
  const { node } = parts;
  const peers: BarrierPeers = new Peers(node, TOPIC.passBarrier, (ms) => answer(parts, ms));
  if (node.options.isArchived === true) return;
  // A node with an archive answers this in its `SetBackWatch`.
  void new Peers(node, TOPIC.archiveCompared, () => Promise.resolve(NO_BYTES));
  node.writeBarrier.admission = (timeoutMs) =>
    node.isWitness || node.host.self.role === 'replica' ? pass(parts, peers, timeoutMs) : null;
}

/**
 * Returns a handler for a failed question about a node's barrier. It gives an empty answer for a
 * release that has none. A later release fails in the same way while it starts.
 */
export function emptyIfOlder({ node }: Parts, peer: NodeId): (error: unknown) => Uint8Array {
  return (error) => {
    const member = node.members.find(({ id }) => id === peer);
    const format = member === undefined ? null : node.host.formatOf(member.incarnation);
    if (hasCode(error, 'not-ready') && format !== null && format < BARRIER_FORMAT) return NO_BYTES;
    throw error;
  };
}

async function answer({ node, agent }: Parts, timeoutMs: number): Promise<Uint8Array> {
  if (node.options.isArchived !== true) return NO_BYTES;
  // A voter that is cut off may not have heard of a refusal.
  await agent.catchUp(timeoutMs);
  await node.writeBarrier.delay();
  return encodeText(node.writeBarrier.refusal()?.message ?? '');
}

/** @throws {QuorliteError} the voter's refusal; `unavailable`; as `Agent.catchUp` */
async function pass(parts: Parts, peers: BarrierPeers, timeoutMs: number): Promise<void> {
  const { node, agent } = parts;
  const ask = async (voter: NodeId): Promise<string> =>
    decodeText(await peers.ask(voter, timeoutMs, { timeoutMs }).catch(emptyIfOlder(parts, voter)));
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
