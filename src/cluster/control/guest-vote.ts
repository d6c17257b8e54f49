/**
 * A replica or a standby may hold a volume, and then no other node has the pages of its loads. Only
 * a leader sends a copy, so such a node begins as one more voter of the new group. It gives that
 * vote up before the load is decided. If the node dies earlier, the group is deleted.
 */

import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Group } from '../../replication/host/groups/group.ts';
import { foundersIn } from '../../replication/host/membership/founding.ts';
import type { Member } from '../../replication/raft/config.ts';
import { isVoter } from '../../replication/raft/quorum.ts';
import { type Parts, STEP_MS } from './parts.ts';

/** This node's vote in a group that it is staging. */
export class GuestVote implements Disposable {
  readonly founders: readonly Member[];
  readonly #parts: Parts;
  readonly #id: GroupId;

  /** Returns null unless group `id` is a volume's, and this node's role gives it no vote there. */
  static of(parts: Parts, id: GroupId): GuestVote | null {
    const { agent, node } = parts;
    const record = agent.catalog.databases.get(id);
    if (record?.settings.volume === undefined) return null;
    if (record.placement !== null || record.settings.protocol === 'chain') return null;
    const { config } = node.host;
    const own = config.members.find((one) => one.id === node.id);
    if (own === undefined || (own.role !== 'replica' && own.role !== 'standby')) return null;
    const voters = foundersIn(config);
    return voters.includes(own) ? null : new GuestVote(parts, id, [...voters, own]);
  }

  constructor(parts: Parts, id: GroupId, founders: readonly Member[]) {
    this.founders = founders;
    this.#parts = parts;
    this.#id = id;
  }

  get voter(): NodeId {
    return this.#parts.node.id;
  }

  /** Whether a majority of the other voters has committed the demotion, and so has the copy. */
  get isGivenUp(): boolean {
    const settled = this.#group?.replica.raft.settledConfig ?? null;
    return settled !== null && !isVoter(settled, this.voter);
  }

  /** Stops this node from demoting itself early, and from promoting a standby to match its vote. */
  keep(): void {
    this.#group?.membership.keepVotes(true);
  }

  /** Proposes the demotion. Repeat it until `isGivenUp`, because Raft may refuse or lose it. */
  giveUp(): void {
    const replica = this.#group?.replica;
    if (replica === undefined || !replica.raft.config.voters.includes(this.voter)) return;
    const deadline = this.#parts.clock.now() + STEP_MS;
    replica.changeConfig({ steps: [{ kind: 'demote', id: this.voter }] }, deadline, () => {});
  }

  [Symbol.dispose](): void {
    this.#group?.membership.keepVotes(false);
  }

  get #group(): Group | undefined {
    return this.#parts.node.host.groups.all.get(this.#id)?.open?.group;
  }
}
