import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { type Alarm, Scope } from '../../../base/system/scope.ts';
import type { Config, ConfigChange, ConfigStep, Member } from '../../raft/config.ts';
import type { Term } from '../../raft/entry.ts';
import { isJoint } from '../../raft/quorum.ts';
import type { ProposalOutcome } from '../../replica/outcome.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Absence } from './absence.ts';
import { CatchUpRounds } from './catch-up-rounds.ts';
import { explain, type MembershipOutcome } from './change-outcome.ts';
import {
  awaitsSuccessor,
  canVote,
  hasVote,
  type MemberView,
  hasPendingChanges,
  nextSteps,
  removal,
} from './duties.ts';
import { type FewVotersView, fewVotersSteps, hasSpareVoters } from './few-voters.ts';
import { isSame, isUnchanged, memberOf } from './member.ts';
import { isAtTeam, nextTeamStep, type TeamNodes } from './team-steps.ts';

/** Interval at which the leader checks whether a learner has caught up. */
const CHECK_INTERVAL_MS = 25;

/** Interval at which the leader checks for lost or returning members. */
const WATCH_MS = 1000;

/** How long a voter must be unreachable before a standby node is promoted in its place. */
const LOST_MS = 10_000;

/**
 * How long removals wait for a successor. It is well below the time that a stopping node waits for
 * its removal, because the group may need that node's vote for it.
 */
const SUCCESSOR_MS = 10_000;

/** Timeout for automatic membership changes. */
const CHANGE_MS = 5000;

/** A higher layer that delays removals. */
export interface RemovalWatcher {
  /** Called on the leader that accepts the request to remove a member. */
  onRemoving(incarnation: Member['incarnation']): void;
  /** Returns a sentence on what else the removal of node `id` waits for, or null. */
  whyNeeded(id: NodeId): string | null;
}

/** What the `Membership` of a group asks its node. */
export interface MembershipPort {
  readonly absence: Absence;
  /** Whether node `id` is still a member of any database, and so cannot leave the cluster. */
  readonly isNeeded: (id: NodeId) => boolean;
  readonly removals?: () => RemovalWatcher | null;
  /** Returns this node's replica of the group that defines the cluster's members. */
  readonly clusterReplica: () => Replica | undefined;
  /** Calls `done` with true once `follow` has been told of all earlier decisions. */
  readonly catchUp: (done: (isCurrent: boolean) => void) => void;
  /** How many members may vote in a group that is on all nodes. */
  readonly votersMax: () => number;
}

/**
 * Manages a group's membership on its leader: adds nodes as learners, promotes them once they have
 * caught up, removes them, and updates their addresses.
 */
export class Membership {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #port: MembershipPort;
  readonly #rounds: CatchUpRounds;
  readonly #scope: Scope;
  readonly #nextLook: Alarm;
  /** The time of the last configuration change or leader change. */
  #changedAt = 0;
  /** The members that this group should have, or null if no such list has been set. */
  #wanted: readonly Member[] | null = null;
  /** Whether a member is being added, updated or removed to make the group match `#wanted`. */
  #isFollowing = false;
  /** Since when the group has members that are not `#wanted`. Followers know it too. */
  #unwantedSince: number | null = null;
  /** The nodes among `#wanted` to which the group is limited, or null. */
  #team: TeamNodes | null = null;
  /** The latest term in which this leader has made sure that `#team` is no older than the term. */
  #informedIn: Term = 0;
  #keepsVotes = false;

  constructor(
    options: MembershipPort & {
      readonly replica: Replica;
      readonly clock: Clock;
      readonly logger: Logger;
      readonly electionTimeoutMs: number;
    },
  ) {
    this.#replica = options.replica;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#port = options;
    this.#scope = new Scope(options);
    this.#nextLook = this.#scope.alarm(() => this.#look());
    this.#rounds = new CatchUpRounds(options);
  }

  get config(): Config {
    return this.#replica.raft.config;
  }

  /**
   * Whether a node is in the committed configuration. The node is identified by `incarnation`, the
   * unique id of its data directory. The node id is not enough, because a removed node may return
   * with the same node id and a new directory.
   */
  isMember({ incarnation }: Member): boolean {
    const { settledConfig } = this.#replica.raft;
    return settledConfig?.members.some((member) => member.incarnation === incarnation) ?? false;
  }

  /** Adds `member` as a learner, or updates its addresses. Leader only. */
  join(member: Member, deadline: number, done: (outcome: MembershipOutcome) => void): void {
    const known = this.config.members.find(({ id }) => id === member.id);
    if (known !== undefined && isSame(known, member) && isUnchanged(known, member)) {
      this.#settle(deadline, done, () => {
        this.join(member, deadline, done);
      });
      return;
    }
    const kind = known === undefined ? 'add-learner' : 'update';
    this.#change({ steps: [{ kind, member }] }, deadline, done);
  }

  /**
   * Removes node `id` from the cluster. Each database has its own list of members, and must first
   * remove the node from that list. A database may need the node's vote to do so. The node
   * therefore stays in the cluster until all databases have removed it.
   *
   * Call this only on the leader. An unknown id is not an error.
   */
  remove(id: NodeId, deadline: number, done: (outcome: MembershipOutcome) => void): void {
    const { members } = this.config;
    const known = members.find((member) => member.id === id);
    // Wait until any earlier membership change is committed. Only then is it certain which members
    // would remain after this removal.
    if (known === undefined || this.#isPending) {
      this.#settle(deadline, done, () => {
        this.remove(id, deadline, done);
      });
      return;
    }
    const wait = (outcome: MembershipOutcome): void => {
      if (outcome === null) this.#whenGone(known, deadline, done);
      else done(outcome);
    };
    if (known.role === 'leaving') wait(null);
    else if (!members.some((one) => one !== known && canVote(one)))
      done(`membership: Cannot remove ${id}: no other node would be left to vote`);
    else {
      const member = { ...known, role: 'leaving' } as const;
      this.#port.removals?.()?.onRemoving(member.incarnation);
      this.#change({ steps: [{ kind: 'update', member }] }, deadline, wait);
    }
  }

  /**
   * Updates a member's details, such as its addresses and role, to those that it sent in its
   * connection handshake (`hello`). Called when a member connects and when the leader changes.
   */
  onHello(hello: Member): void {
    const known = this.config.members.find(({ id }) => id === hello.id);
    if (!this.#replica.isLeader || known === undefined || !isSame(known, hello)) return;
    const role = known.role === 'leaving' ? known.role : hello.role;
    const member = { ...memberOf(hello), role };
    if (isUnchanged(known, member)) return;
    this.#change({ steps: [{ kind: 'update', member }] }, this.#clock.now() + CHANGE_MS, () => {});
  }

  /**
   * Sets the members that this group should have. The leader then adds, updates or removes members
   * one at a time. If a node has a new data directory, the node is removed and then added again. An
   * empty list is ignored, because it means that this node does not know the cluster's members yet.
   * With a `team`, the group should have only those of the members.
   */
  follow(members: readonly Member[], team: TeamNodes | null): void {
    if (this.#replica.isChain) return;
    this.#team = team;
    if (members.length === 0) return;
    this.#wanted = members;
    this.#follow();
    this.#watch();
  }

  /** Checks for members to promote or demote after a configuration or leader change. */
  onChange(): void {
    this.#changedAt = this.#clock.now();
    this.#follow();
    this.#yield();
    this.#watch();
  }

  /** Sets whether this node, as the leader, leaves the votes as they are whatever the roles say. */
  keepVotes(keeps: boolean): void {
    this.#keepsVotes = keeps;
  }

  close(): void {
    this.#scope.stop();
  }

  #watch(): void {
    if (this.#replica.isChain) return;
    if (this.#scope.isStopped || !this.#replica.isLeader) {
      this.#rounds.clear();
      return;
    }
    const { config } = this;
    const team = this.#team;
    const isDue = team === null ? hasPendingChanges(config) || this.#hasSpares : this.#isAway(team);
    if (!isDue) return;
    const isSoon = team !== null || this.#isWaiting();
    this.#nextLook.reset(isSoon ? CHECK_INTERVAL_MS : WATCH_MS);
  }

  #look(): void {
    if (this.#team === null) this.#care();
    else this.#moveTo(this.#team);
    this.#watch();
  }

  #isAway(team: TeamNodes): boolean {
    return !isAtTeam(this.config, team) || this.#teamStep(team) !== null;
  }

  #teamStep(team: TeamNodes): ReturnType<typeof nextTeamStep> {
    const mayLead = (id: NodeId): boolean => this.#replica.raft.mayTransferTo(id);
    return nextTeamStep(this.config, { ...this.#view, team, mayLead, cluster: this.#wanted ?? [] });
  }

  #moveTo(team: TeamNodes): void {
    if (this.#isFollowing || !this.#replica.isLeader || !this.#isInformed()) return;
    const step = this.#isPending ? null : this.#teamStep(team);
    if (step === null) return;
    if (step.kind === 'transfer') {
      this.#replica.transferWhenFree(step.to);
      return;
    }
    // A change that is refused is not repeated, because the team may be another by then.
    this.#replica.changeConfig(step, this.#clock.now() + CHANGE_MS, ({ kind }) => {
      this.#rounds.clear();
      if (kind === 'applied') this.#logger.info?.('Changed the Raft membership', step);
    });
  }

  /**
   * Whether this leader knows at least the team that its predecessors knew. If not, it finds out.
   * With an older one, it would take the group back to nodes that are deleting their copies.
   */
  #isInformed(): boolean {
    const { term } = this.#replica.leadership;
    if (this.#informedIn === term) return true;
    this.#isFollowing = true;
    this.#port.catchUp((isCurrent) => {
      if (isCurrent) this.#informedIn = term;
      this.#followAfter(isCurrent ? 0 : CHECK_INTERVAL_MS);
    });
    return false;
  }

  #followAfter(delayMs: number): void {
    this.#isFollowing = true;
    this.#scope.after(delayMs, () => {
      this.#isFollowing = false;
      this.#follow();
    });
  }

  /**
   * Adds, updates or removes one member, to bring the group closer to the members in `#wanted`.
   * Removals normally come first, because a new member may reuse the id of an old one. But removing
   * the only voter fails until another member has joined. So after each failure, the retry switches
   * between removing first and adding first (`joinsFirst`).
   */
  #follow(joinsFirst = false): void {
    const wanted = this.#wanted;
    if (wanted === null || this.#scope.isStopped) return;
    const { members } = this.config;
    const unwanted = members.filter((known) => !wanted.some((member) => isSame(known, member)));
    if (unwanted.length === 0 || this.#team !== null) this.#unwantedSince = null;
    else this.#unwantedSince ??= this.#clock.now();
    if (this.#isFollowing || !this.#replica.isLeader || this.#team !== null) return;
    const old = unwanted.find(({ id }) => this.#mayRemove(id, wanted));
    const next = wanted.find((member) => {
      return !members.some((known) => isSame(known, member) && isUnchanged(known, member));
    });
    if (old === undefined && next === undefined) {
      if (unwanted.length > 0) this.#followAfter(CHECK_INTERVAL_MS);
      return;
    }
    const isNew = next !== undefined && !members.some((known) => isSame(known, next));
    if (isNew && !this.#isInformed()) return;
    this.#isFollowing = true;
    const done = (outcome: MembershipOutcome): void => {
      this.#isFollowing = false;
      if (outcome === null) this.#follow();
      else this.#scope.after(CHECK_INTERVAL_MS, () => this.#follow(!joinsFirst));
    };
    if (old !== undefined && (next === undefined || !joinsFirst)) {
      this.#confirmLeaving(old, (isConfirmed) => {
        // The leader or the members may have changed during the wait.
        const isPresent = this.config.members.some((known) => isSame(known, old));
        const isDue = isConfirmed && isPresent && !this.#scope.isStopped && this.#replica.isLeader;
        if (isDue && this.#mayRemove(old.id, wanted))
          this.#perform(removal(this.config, old.id, this.#view), done);
        else done(`membership: Cannot confirm that ${old.id} must be removed`);
      });
    } else if (next !== undefined) this.join(next, this.#clock.now() + CHANGE_MS, done);
  }

  #mayRemove(id: NodeId, wanted: readonly Member[]): boolean {
    const since = this.#unwantedSince;
    if (since !== null && this.#clock.now() - since >= SUCCESSOR_MS) return true;
    return !awaitsSuccessor(this.config, id, wanted, this.#view);
  }

  /**
   * Checks with a linearizable read that `member` is leaving the cluster or has left it. This
   * node's list of cluster members may be outdated. Without the check, a member that has just
   * joined could be missing from that list and be removed by mistake.
   */
  #confirmLeaving(member: Member, done: (isConfirmed: boolean) => void): void {
    const cluster = this.#port.clusterReplica();
    if (cluster === undefined) {
      done(false);
      return;
    }
    cluster.read(this.#clock.now() + CHANGE_MS, ({ kind }) => {
      const members = cluster.raft.settledConfig?.members;
      const stays = members?.some((known) => isSame(known, member) && known.role !== 'leaving');
      done(kind === 'ready' && stays === false);
    });
  }

  /** Whether a connected learner is waiting to be promoted. */
  #isWaiting(): boolean {
    const { members, learners, voters } = this.config;
    // Use `filter`, not `some`, so that `#isLost` is called for every voter. `#isLost` measures how
    // long a node has been unreachable. The measurement resets if the node is not checked often.
    const lost = voters.filter((id) => this.#isLost(id));
    if (this.#hasSpares) {
      const view = this.#view;
      return fewVotersSteps(this.config, { ...view, isCurrent: view.isPresent }).length > 0;
    }
    const isPlaceFree = lost.length > 0 || voters.length % 2 === 0;
    return members.some(({ id, role }) => {
      const isCandidate = hasVote(role) || (role === 'standby' && isPlaceFree);
      return isCandidate && learners.includes(id) && this.#port.absence.of(id) === 0;
    });
  }

  #isLost(id: NodeId): boolean {
    return this.#port.absence.of(id) >= LOST_MS;
  }

  get #hasSpares(): boolean {
    return hasSpareVoters(this.config, this.#port.votersMax());
  }

  get #view(): MemberView & FewVotersView {
    const settledMs = this.#clock.now() - this.#changedAt;
    const { id: leader } = this.#replica.raft.status();
    const isPresent = (id: NodeId): boolean => this.#port.absence.isPresent(id);
    return {
      leader,
      votersMax: this.#port.votersMax(),
      isPresent,
      isCurrent: (id) => id === leader || (isPresent(id) && this.#rounds.isClose(id)),
      isLost: (id) => this.#isLost(id),
      // Wait a moment after a configuration or leader change before removing node `id`. That node
      // may be a member of a new database that the leader has not heard of yet.
      isFree: (id) => settledMs >= WATCH_MS && !this.#port.isNeeded(id),
    };
  }

  #care(): void {
    const { config } = this;
    if (!this.#replica.isLeader || this.#keepsVotes || isJoint(config) || this.#yield()) return;
    const view = this.#view;
    const isGoing = config.members.some(({ id, role }) => role === 'leaving' && view.isFree(id));
    const isFew = this.#hasSpares && !isGoing;
    const steps = isFew ? fewVotersSteps(config, view) : nextSteps(config, view);
    if (steps.length === 0) return;
    this.#rounds.clear();
    this.#perform(steps, (outcome) => {
      if (outcome === null) this.#logger.info?.('Changed the Raft membership', { steps });
    });
  }

  /**
   * If this leader is leaving the cluster, transfers leadership to a voter that stays. Returns
   * whether a transfer was started.
   *
   * Before it removes a node, the leader must check that no database still uses that node. A leader
   * that is leaving cannot make this check, because it stops receiving updates from the databases.
   */
  #yield(): boolean {
    const { members } = this.config;
    const { leader } = this.#replica.raft;
    const isLeaving = members.some(({ id, role }) => id === leader && role === 'leaving');
    const successor = members.find(
      ({ id, role }) =>
        this.#replica.raft.mayTransferTo(id) &&
        role !== 'leaving' &&
        this.#port.absence.of(id) === 0,
    );
    if (!this.#replica.isLeader || !isLeaving || successor === undefined) return false;
    return this.#replica.transferLeadership(successor.id).ok;
  }

  /**
   * Makes an automatic membership change. If the change would remove or demote this leader, it
   * tries to transfer leadership instead, and leaves the change to the next leader.
   */
  #perform(steps: readonly ConfigStep[], done: (outcome: MembershipOutcome) => void): void {
    const { leader } = this.#replica.raft;
    const isOwn = steps.some(
      (step) => (step.kind === 'remove' || step.kind === 'demote') && step.id === leader,
    );
    if (isOwn && this.#replica.transferLeadership(null).ok)
      done('not-leader: Leadership is being transferred');
    else this.#change({ steps }, this.#clock.now() + CHANGE_MS, done);
  }

  /** Whether the current configuration is uncommitted and could still be rolled back. */
  get #isPending(): boolean {
    const { commit, configIndex } = this.#replica.raft.status();
    return configIndex > commit;
  }

  /**
   * Calls `done` if the current configuration is committed. Otherwise calls `again` after a short
   * delay, or fails if the deadline has passed.
   */
  #settle(deadline: number, done: (outcome: MembershipOutcome) => void, again: () => void): void {
    if (!this.#replica.isLeader) done('not-leader: This node is not the leader');
    else if (!this.#isPending) done(null);
    else if (this.#clock.now() < deadline) this.#later(done, again);
    else done(explain({ kind: 'unknown', reason: 'no majority confirmed the change in time' }, ''));
  }

  #whenGone(member: Member, deadline: number, done: (outcome: MembershipOutcome) => void): void {
    if (!this.isMember(member)) done(null);
    else if (this.#clock.now() < deadline) {
      this.#later(done, () => {
        this.#whenGone(member, deadline, done);
      });
    } else {
      const reason =
        this.#port.removals?.()?.whyNeeded(member.id) ?? 'It will leave once no database uses it';
      done(`timeout: Node ${member.id} is not removed yet. ${reason}`);
    }
  }

  #later(done: (outcome: MembershipOutcome) => void, again: () => void): void {
    // tidy-allow scopes: the request needs its answer, also from a group that has closed
    this.#clock.after(CHECK_INTERVAL_MS, () => {
      if (this.#scope.isStopped) done('stopping: The node is stopping');
      else again();
    });
  }

  #change(
    change: ConfigChange,
    deadline: number,
    done: (outcome: MembershipOutcome) => void,
  ): void {
    this.#replica.changeConfig(change, deadline, (outcome, detail) => {
      if (this.#mayRetry(outcome, deadline)) {
        this.#later(done, () => {
          this.#change(change, deadline, done);
        });
        return;
      }
      done(explain(outcome, detail));
    });
  }

  /**
   * Whether a refused membership change should be retried. The deadline must not have passed, and
   * the cause must be temporary: another change is pending, or the leader is not ready yet.
   */
  #mayRetry(outcome: ProposalOutcome, deadline: number): boolean {
    if (outcome.kind !== 'refused') return false;
    const passing = outcome.reason === 'pending' || outcome.reason === 'not-ready';
    return passing && this.#clock.now() < deadline;
  }
}
