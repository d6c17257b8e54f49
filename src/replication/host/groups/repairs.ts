import type { GroupId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Member } from '../../raft/config.ts';
import {
  configOf,
  type HostedGroup,
  type HostedGroups,
  isLagging,
  isLedInUse,
  isOutdated,
  needsStandby,
} from './hosted-group.ts';
import { Survey, type Surveyed, type SurveyPort } from './survey.ts';

/** The time between two surveys. */
export const SURVEY_MS = 10_000;

/** The delay of a survey after a new connection, member or group. Later ones share it. */
const SOON_MS = 1000;

/** Interval between checks for groups to wake, while any is being repaired. */
const REPAIR_MS = 100;

/** This many groups of a team are repaired at a time. As many change their leader per survey. */
const AT_ONCE = 16;

/** After this long, a repair no longer counts, so that a group without a majority blocks none. */
const STUCK_MS = 10_000;

/** A voter that lacks more committed entries than this gets no leadership. */
const BEHIND_MAX = 16;

/** What `Repairs` needs from the owner of the groups. */
export interface RepairsPort extends SurveyPort {
  readonly scope: Scope;
  /** The unique id of this node's data directory. */
  readonly incarnation: Incarnation;
  /** Loads the group into memory, unless it is there. */
  wake(hosted: HostedGroup): void;
}

/**
 * Looks after the groups without a client's request. A group repairs itself once it is awake, so
 * this class only wakes those that need it, a few at a time. It also spreads the leaders.
 */
export class Repairs {
  /** The members of the cluster, which every group should also have. Empty if not known yet. */
  members: readonly Member[] = [];
  readonly #groups: HostedGroups;
  readonly #port: RepairsPort;
  readonly #survey: Survey;
  /** The groups that may need a repair. All others need none. */
  readonly #suspects = new Set<HostedGroup>();
  /** The members that have been silent for a whole interval. */
  #lost: readonly NodeId[] = [];
  /** The groups that are being repaired, each with the time at which it was first chosen. */
  #started = new Map<HostedGroup, number>();
  /** For each node that did not answer the latest survey, since when it has answered none. */
  #silent: ReadonlyMap<NodeId, number> = new Map();
  readonly #nextSurvey: Alarm;
  #surveyAt = Infinity;
  #isSurveyRegular = false;
  readonly #nextRepair: Alarm;

  constructor(groups: HostedGroups, port: RepairsPort) {
    this.#groups = groups;
    this.#port = port;
    this.#nextSurvey = port.scope.alarm(() => this.#onSurveyDue(this.#isSurveyRegular));
    this.#nextRepair = port.scope.alarm(() => this.#repair());
    this.#survey = new Survey(groups, port, (hosted) => this.#suspects.add(hosted));
  }

  /** Records the cluster's members, and wakes the groups that have others. */
  follow(members: readonly Member[]): void {
    this.members = members;
    this.#suspectAll();
    this.#repair();
    this.#surveyIn(SOON_MS);
  }

  /** Looks at a group that was just registered. */
  onAdded(hosted: HostedGroup): void {
    this.onClosed(hosted);
    // An outdated member list blocks nodes that join or leave, so do not wait for the survey.
    if (this.members.length > 0 && isOutdated(hosted, this.members)) this.#nextRepair.reset(0);
    this.#surveyIn(SOON_MS);
  }

  /** Looks at a group whose team has changed. */
  onPlaced(hosted: HostedGroup): void {
    this.#suspects.add(hosted);
    this.#nextRepair.reset(0);
  }

  /** Call it when a group gets a log with which it sleeps. */
  onClosed(hosted: HostedGroup): void {
    this.#suspects.add(hosted);
    this.#survey.onClosed(hosted.plan.group);
  }

  onConnected(peer: NodeId): void {
    this.#survey.onConnected(peer);
    this.#surveyIn(SOON_MS);
  }

  /** Returns the nodes without which a group may sleep. They find what they lack by a survey. */
  excusedOf(hosted: HostedGroup): readonly NodeId[] {
    const silent = [...this.#silent.keys()];
    return silent.length === 0 || this.#isDue(hosted, silent) ? [] : silent;
  }

  /** Whether another member of the group is beyond a limit, and this group's sleep helps. */
  hasCrowdedMember(hosted: HostedGroup): boolean {
    return configOf(hosted)?.members.some(({ id }) => this.#survey.crowds(hosted, id)) === true;
  }

  /** Whether the group would be woken again at once. */
  isInRepair(hosted: HostedGroup): boolean {
    return this.#started.has(hosted);
  }

  /** Compares the logs with those of the other nodes now. Then starts repairs, and calls `done`. */
  survey(done: (surveyed: Surveyed) => void): void {
    const { clock, incarnation } = this.#port;
    const others = this.members.filter((member) => member.incarnation !== incarnation);
    // A node that is leaving is no longer sent what it lacks.
    const peers = others.length < this.members.length ? others.map(({ id }) => id) : [];
    this.#survey.run(peers, (surveyed) => {
      const since = (id: NodeId): number => this.#silent.get(id) ?? clock.now();
      this.#silent = new Map([...surveyed.silent].map((id) => [id, since(id)]));
      const before = this.#lost;
      this.#lost = [...this.#silent.keys()].filter((id) => clock.now() - since(id) >= SURVEY_MS);
      if (this.#lost.join() !== before.join()) this.#suspectAll();
      this.#repair();
      done(surveyed);
    });
  }

  /** Returns the groups in which another node has had more entries for at least `forMs`. */
  lagging(forMs: number): GroupId[] {
    const latest = this.#port.clock.now() - forMs;
    return [...this.#suspects]
      .filter((hosted) => this.#isHosted(hosted) && hosted.lagsSince <= latest && isLagging(hosted))
      .map(({ plan }) => plan.group);
  }

  #surveyIn(delayMs: number): void {
    const { clock } = this.#port;
    if (this.#surveyAt <= clock.now() + delayMs) return;
    this.#surveyAt = clock.now() + delayMs;
    this.#isSurveyRegular = delayMs === SURVEY_MS;
    this.#nextSurvey.reset(delayMs);
  }

  #onSurveyDue(isRegular: boolean): void {
    this.#surveyAt = Infinity;
    this.survey(({ led }) => {
      // Only a survey of the regular interval sees the effect of the previous transfers.
      if (isRegular) this.#spread(led);
      this.#surveyIn(SURVEY_MS);
    });
  }

  #repair(): void {
    if (this.#port.scope.isStopped || this.members.length === 0) return;
    const now = this.#port.clock.now();
    const before = this.#started;
    this.#started = new Map();
    // Each team has its own places, so that one without a majority delays no other.
    const active = new Map<string, number>();
    // A group in repair cannot sleep, so stuck ones keep their places once they fill the memory.
    const isFull = before.size >= this.#port.awakeMax;
    for (const hosted of this.#suspects) {
      const team = hosted.team?.join() ?? '';
      const count = active.get(team) ?? 0;
      if (count >= AT_ONCE && !before.has(hosted)) continue;
      if (!this.#isHosted(hosted) || !this.#isDue(hosted, this.#lost)) {
        this.#suspects.delete(hosted);
        continue;
      }
      const since = before.get(hosted) ?? now;
      this.#started.set(hosted, since);
      if (isFull || now - since < STUCK_MS) active.set(team, count + 1);
    }
    for (const hosted of this.#started.keys()) this.#port.wake(hosted);
    if (this.#started.size > 0) this.#nextRepair.reset(REPAIR_MS);
  }

  #suspectAll(): void {
    for (const hosted of this.#groups.all.values()) this.#suspects.add(hosted);
  }

  #isHosted(hosted: HostedGroup): boolean {
    return this.#groups.all.get(hosted.plan.group) === hosted;
  }

  #isDue(hosted: HostedGroup, lost: readonly NodeId[]): boolean {
    return isLagging(hosted) || isOutdated(hosted, this.members) || needsStandby(hosted, lost);
  }

  /** Hands groups to voters that lead at least two fewer than this node. Only leaders run SQL. */
  #spread(led: Surveyed['led']): void {
    const own = [...this.#groups.awake].filter(isLedInUse);
    const loads = this.members.flatMap(({ id, role }) => {
      const count = led.get(id);
      return role === 'voter' && count !== undefined ? [{ id, count }] : [];
    });
    let count = own.length;
    for (const { open, isPinned } of own) {
      if (own.length - count === AT_ONCE) return;
      const replica = open?.group.replica;
      if (isPinned || replica?.isBusy !== false) continue;
      const least = loads
        .sort((a, b) => a.count - b.count)
        .find(({ id }) => replica.raft.mayTransferTo(id));
      if (least === undefined || count - least.count < 2) continue;
      // Writes would wait while the successor catches up.
      const { commit, progress } = replica.raft.status();
      const match = progress.find(({ id }) => id === least.id)?.match ?? 0;
      if (match < commit - BEHIND_MAX || !replica.transferLeadership(least.id).ok) continue;
      count--;
      least.count++;
    }
  }
}
