/** Follows the moves of all databases: it checks each step, and lets faults aim at each phase. */

import type { GroupId, NodeId } from '../../../src/base/pure/ids.ts';
import { DatabaseNode } from '../../../src/cluster/local/database-node.ts';
import { Membership } from '../../../src/replication/host/membership/membership.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { Config } from '../../../src/replication/raft/config.ts';
import { isJoint } from '../../../src/replication/raft/quorum.ts';
import type { RaftStatus } from '../../../src/replication/raft/status.ts';
import { Replica } from '../../../src/replication/replica/replica.ts';
import type { Cluster } from '../cluster.ts';
import type { States } from '../states.ts';

/** A configuration that a node has known to be committed. */
interface Committed {
  readonly index: number;
  readonly config: Config;
  readonly hasHappened: () => boolean;
}

/** Starts the watch. Returns a function that ends it. */
// oxlint-disable-next-line max-lines-per-function -- the hooks share their state
export function watchMoves(cluster: Cluster, states: States): () => void {
  const { world } = cluster;
  const drain = Reflect.get(Replica.prototype, 'drain');
  const vacate = Reflect.get(DatabaseNode.prototype, 'vacate');
  const follow = Reflect.get(Membership.prototype, 'follow');
  const committed = new Map<GroupId, Committed>();
  const leaders = new Map<string, { readonly id: NodeId; readonly hasHappened: () => boolean }>();
  const seen = new WeakMap<Replica, { config: Config; isCommitted: boolean; term: number }>();
  const terms = new Map<GroupId, number>();
  const opened = new WeakSet<Replica>();
  /** The term of the last entry of each deleted copy, by node and group. */
  const vacated = new Map<string, number>();
  let { era } = states;
  const enter = (phase: string, at?: NodeId): void => {
    world.count(`moves: ${phase}`);
    world.movePhases.set(`move ${phase}`, world.now);
    world.onPhase(`move ${phase}`, at);
  };

  // A node that forgot its term could follow a deposed leader, or found the group again.
  const onOpened = ({ id, group, term }: RaftStatus): void => {
    const left = vacated.get(`${id} ${group}`);
    if (left === undefined || era !== states.era) return;
    world.count('copies that came back');
    if (term < left)
      world.violate('placement', `${id} has forgotten term ${left} of group ${group}`);
  };
  const onLeader = ({ id, group, term, last }: RaftStatus): void => {
    const [other, known] = [leaders.get(`${group} ${term}`), committed.get(group)];
    if (other !== undefined && other.id !== id && other.hasHappened())
      world.violate('placement', `${id} and ${other.id} lead group ${group} in term ${term}`);
    if (known?.hasHappened() === true && last < known.index && term > (terms.get(group) ?? 0))
      world.violate('placement', `${id} leads group ${group} without its entry ${known.index}`);
    leaders.set(`${group} ${term}`, { id, hasHappened: world.events.survival() });
    terms.set(group, Math.max(term, terms.get(group) ?? 0));
  };

  Replica.prototype.drain = function (this: Replica): void {
    drain.call(this);
    if (this.group === CLUSTER_GROUP || this.isClosed || this.isChain) return;
    if (!opened.has(this)) onOpened(this.raft.status());
    opened.add(this);
    if (!this.isLeader) return;
    // The next cluster uses the same ids and terms.
    if (era !== states.era) for (const map of [committed, leaders, terms, vacated]) map.clear();
    era = states.era;
    const status = this.raft.status();
    const { id, group, config, configIndex: index, commit, term } = status;
    const before = seen.get(this);
    const isCommitted = index <= commit;
    seen.set(this, { config, isCommitted, term });
    if (before?.term !== term) onLeader(status);
    const known = committed.get(group);
    if (isCommitted && (known === undefined || index > known.index || !known.hasHappened()))
      committed.set(group, { index, config, hasHappened: world.events.survival() });
    if (before === undefined || before.config === config) return;
    if (isJoint(config)) enter('joint', id);
    else if (isJoint(before.config)) enter('arrived', id);
    else if (config.members.length > before.config.members.length)
      enter('copying', config.members.at(-1)?.id);
    const fewest = Math.min(3, before.config.voters.length, suitedIn(cluster));
    if (config.voters.length < fewest)
      world.violate('placement', `group ${group} is left with the voters ${config.voters.join()}`);
  };
  DatabaseNode.prototype.vacate = function (this: DatabaseNode, group, done): void {
    const known = committed.get(group);
    world.note(this.id, `deletes its copy of group ${group}`);
    if (known?.hasHappened() === true && known.config.voters.includes(this.id))
      world.violate(
        'placement',
        `${this.id} deletes its copy of group ${group}, in which it votes`,
      );
    const core = this.host.groups.replica(group)?.raft;
    const term = core?.term(core.status().durable) ?? 0;
    vacate.call(this, group, () => {
      vacated.set(`${this.id} ${group}`, term);
      done();
    });
    enter('deleting', this.id);
  };
  const teams = new WeakMap<Membership, string>();
  Membership.prototype.follow = function (this: Membership, members, team): void {
    const before = teams.get(this);
    teams.set(this, String(team));
    follow.call(this, members, team);
    if (before !== undefined && before !== String(team)) enter('begun');
  };
  return () => {
    Object.assign(Replica.prototype, { drain });
    Object.assign(DatabaseNode.prototype, { vacate });
    Object.assign(Membership.prototype, { follow });
  };
}

/** A removal lowers the number of copies only if there are no other nodes. */
function suitedIn({ machines }: Cluster): number {
  // The operator drains one node at a time.
  return machines.filter(({ role, isDismissed }) => role === 'voter' && !isDismissed).length - 1;
}
