import type { Task } from '../../../base/disk/task.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Transport } from '../../peer/transport.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Member } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import { configOf, type HostedGroup } from '../groups/hosted-group.ts';
import { ASKED_GROUPS_MAX, askPositions } from '../handoff/positions.ts';
import type { NodeHost } from '../node-host.ts';
import { CLUSTER_GROUP, type NodePorts } from '../node-ports.ts';

/** The dependencies of `MemberPositions`. */
export interface MemberPositionsParts extends Pick<NodePorts, 'calls'> {
  readonly transport: Pick<Transport, 'connected'>;
  /** It is first called after the node's start. */
  readonly host: () => Pick<NodeHost, 'groups' | 'self' | 'config'>;
}

/** The entries (after, through] of a group, all of which this node has in its files or its log. */
export interface OfferedRange {
  readonly hosted: HostedGroup;
  readonly after: Index;
  readonly through: Index;
}

/**
 * Remembers up to which index each other member needs no entries from this node. That index begins
 * at the oldest entry that the node has, and only rises: a member that is starting answers with
 * less than it has. A member below the oldest entry needs a snapshot, and does not count.
 */
export class MemberPositions {
  readonly #parts: MemberPositionsParts;
  readonly #known = new Map<NodeId, Map<GroupId, Index>>();

  constructor(parts: MemberPositionsParts) {
    this.#parts = parts;
  }

  /** Returns the index after which some member needs the range. It is `through` if none does. */
  neededAfter(range: OfferedRange): Index {
    const positions = this.#othersOf(range.hosted).map((id) => this.#positionOf(id, range));
    return Math.min(range.through, ...positions.filter((index) => index >= range.after));
  }

  /** Like `neededAfter`, but a member counts even if it needs a snapshot first. */
  heldThrough(range: OfferedRange): Index {
    const positions = this.#othersOf(range.hosted).map((id) => this.#positionOf(id, range));
    return Math.min(range.through, ...positions);
  }

  /** Returns the connected members that are not known to have the range. */
  doubtfulIn(range: OfferedRange): NodeId[] {
    // A group that awaits its first copy does not know yet where its log begins.
    if (range.through === 0) return [];
    return this.#othersOf(range.hosted).filter(
      (id) => this.#positionOf(id, range) < range.through && this.#isConnected(id),
    );
  }

  /** Asks the doubtful members where they stand. That wakes no group. */
  *refresh(ranges: readonly OfferedRange[], timeoutMs: number): Task<void> {
    const parts = { calls: this.#parts.calls, channel: CLUSTER_GROUP };
    const unasked = ranges.filter((range) => this.doubtfulIn(range).length > 0);
    while (unasked.length > 0) {
      const asked = unasked.splice(0, ASKED_GROUPS_MAX);
      const nodes = [...new Set(asked.flatMap((range) => this.doubtfulIn(range)))];
      const groups = asked.map(({ hosted }) => hosted.plan.group);
      for (const [group, answers] of yield* askPositions(parts, { nodes, groups, timeoutMs }))
        for (const [id, { commit }] of answers) this.#raise(id, { group, commit });
    }
  }

  forget(group: GroupId): void {
    for (const known of this.#known.values()) known.delete(group);
  }

  /** Forgets the nodes that have left the cluster. */
  forgetRemoved(): void {
    const { members } = this.#parts.host().config;
    for (const id of this.#known.keys())
      if (!members.some((member) => member.id === id)) this.#known.delete(id);
  }

  #raise(id: NodeId, { group, commit }: { group: GroupId; commit: Index }): void {
    const known = this.#known.get(id);
    const before = known?.get(group);
    if (before !== undefined && commit > before) known?.set(group, commit);
  }

  #positionOf(id: NodeId, { hosted, after }: OfferedRange): Index {
    const known = this.#known.get(id) ?? new Map<GroupId, Index>();
    const position = known.get(hosted.plan.group) ?? after;
    this.#known.set(id, known.set(hosted.plan.group, position));
    return position;
  }

  /** A witness needs no entries: it only takes the position of a snapshot. */
  #othersOf(hosted: HostedGroup): NodeId[] {
    const { self, config } = this.#parts.host();
    const members = this.#membersOf(hosted);
    return config.members
      .filter(({ id, role }) => id !== self.id && role !== 'witness' && role !== 'leaving')
      .map(({ id }) => id)
      .filter((id) => members.some((member) => member.id === id));
  }

  /** All nodes count while the members are unknown, as in a chain that lacks its layout. */
  #membersOf(hosted: HostedGroup): readonly Member[] {
    const { members } = hosted.open?.group.replica.core.config ?? configOf(hosted) ?? EMPTY_CONFIG;
    return members.length > 0 ? members : this.#parts.host().config.members;
  }

  #isConnected(id: NodeId): boolean {
    return this.#parts.transport.connected().some((peer) => peer.id === id);
  }
}
