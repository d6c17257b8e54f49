/**
 * A node without room for both the old and the new state stays behind, and keeps the old one. That
 * must cause no outage, so it finds out whether a majority needs it.
 */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { Peers } from '../../cluster/control/peers.ts';
import type { Redundancy } from '../../cluster/redundancy/redundancy.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';

/** A shorter lack of room may end by itself, as the node catches up or deletes history. */
const PATIENCE_MS = 5000;

/** A lack has ended if no attempt has failed for so long. A leader repeats a snapshot sooner. */
const FORGET_MS = 15_000;

/** A node that still leads after so long gives way. */
const HAND_OVER_MS = 10_000;

const ASK_MS = 1000;

/** The pause between two questions to all members about their copies. */
const REPORT_MS = 2000;

/** What a `RoomWatch` needs of its node. */
export interface RoomParts extends Parts {
  readonly redundancy: Pick<Redundancy, 'report'>;
}

/** The groups in which this node cannot keep up, for lack of disk space. */
export class RoomWatch {
  readonly #parts: RoomParts;
  readonly #peers: Peers<GroupId>;
  readonly #lacks = new Map<GroupId, { readonly since: number; readonly last: number }>();
  #reportAt = 0;

  constructor(parts: RoomParts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.lacksRoom, (group) =>
      Promise.resolve(encodeText(String(this.#lacks.has(group)))),
    );
  }

  /** The groups that have lacked room for some time. */
  get stuck(): GroupId[] {
    const now = this.#parts.clock.now();
    for (const [group, { last }] of this.#lacks) if (now - last > FORGET_MS) this.clear(group);
    const all = [...this.#lacks];
    return all.flatMap(([group, { since, last }]) => (last - since >= PATIENCE_MS ? group : []));
  }

  /** Call it after each attempt that has failed. */
  note(group: GroupId): void {
    const last = this.#parts.clock.now();
    this.#lacks.set(group, { since: this.#lacks.get(group)?.since ?? last, last });
  }

  clear(group: GroupId): void {
    this.#lacks.delete(group);
  }

  /**
   * Whether the group can take writes with this node, and cannot without it. If the others are gone
   * anyway, this node's state matters most.
   */
  async isNeeded(group: GroupId): Promise<boolean> {
    const { node } = this.#parts;
    const replica = node.host.groups.replica(group);
    if (replica?.isLeader === true) return !this.#handOver(replica);
    const { config } = replica?.core.protocol === 'raft' ? replica.core : node.host;
    const connected = new Set(node.opened.transport.connected().map(({ id }) => id));
    if (!hasQuorum(config, (id) => id === node.id || connected.has(id))) return false;
    const others = this.#peers.others.filter((id) => connected.has(id));
    await Promise.all(
      others.map(async (id) => {
        if (await this.#lacksRoom(id, group)) connected.delete(id);
      }),
    );
    return !hasQuorum(config, (id) => connected.has(id));
  }

  /**
   * Returns a test for whether the running nodes have all of a group's volume or database, or null
   * if they were asked just now. A witness also votes without the entries that this node lacks, and
   * this node then has the only state.
   */
  async findReplaceable(): Promise<((record: DatabaseRecord) => boolean) | null> {
    const { clock, redundancy } = this.#parts;
    if (clock.now() < this.#reportAt) return null;
    const { groups } = await redundancy.report({ timeoutMs: ASK_MS });
    this.#reportAt = clock.now() + REPORT_MS;
    const lacking = groups.filter(({ state }) => state === 'unavailable');
    return (record) => {
      const volume = volumeOf(record);
      return !lacking.some(({ volumes, databases }) =>
        volume === null ? databases.includes(String(record.name)) : volumes.includes(volume),
      );
    };
  }

  /** A leader cannot stay behind. Returns whether another node may yet take over. */
  #handOver(replica: Replica): boolean {
    const now = this.#parts.clock.now();
    const since = this.#lacks.get(replica.group)?.since ?? now;
    if (now - since >= HAND_OVER_MS) return false;
    replica.transferLeadership(null);
    return true;
  }

  /** A node of an earlier release does not answer, and never stays behind on purpose. */
  async #lacksRoom(id: NodeId, group: GroupId): Promise<boolean> {
    const [answer] = await Promise.allSettled([this.#peers.ask(id, group, { timeoutMs: ASK_MS })]);
    return answer.status === 'fulfilled' && decodeText(answer.value) === 'true';
  }
}
