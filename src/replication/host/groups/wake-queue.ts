import type { Clock } from '../../../base/pure/clock.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Replica } from '../../replica/replica.ts';
import { canElect, type HostedGroup, type HostedGroups, type Presence } from './hosted-group.ts';

/** How many groups wake at a time at first. Their elections share the syncs of the journal. */
export const FIRST_PLACES = 4;
const PLACES_MIN = 2;
const PLACES_MAX = 16;

/** A wake that takes this long halves the places. Each round of faster ones adds a place. */
const SLOW_MS = 1000;

/** For this long after a wake, requests keep waiting for a leader if a majority is connected. */
const PATIENCE_MS = 15_000;

/** After this long, a wake no longer counts, so that a group without a leader blocks none. */
const STUCK_MS = 2000;

/** Interval between checks for free places, while any group waits. */
const CHECK_MS = 5;

/** The waiting groups are refused if no other has left the memory for this long. */
const NO_ROOM_MS = 15_000;

/** What `WakeQueue` needs from the owner of the groups. */
export interface WakeQueuePort extends Presence {
  readonly clock: Clock;
  readonly scope: Scope;
  /** While this many groups are in memory, no request wakes another. */
  readonly openMax: number;
  /** Makes the group available to clients. */
  wake(hosted: HostedGroup): void;
}

/**
 * Wakes the groups that requests wait for, a few at a time and in order. A wake opens files on
 * every member and holds an election. Hundreds at once would all outlast their election timeouts.
 */
export class WakeQueue {
  /** A replaceable callback that fails the requests which wait for a group. */
  onRefused: (group: GroupId, error: QuorliteError) => void = () => {};
  readonly #groups: HostedGroups;
  readonly #port: WakeQueuePort;
  readonly #waiting = new Set<HostedGroup>();
  /** The groups that are waking, each with the time at which it began. */
  readonly #started = new Map<HostedGroup, number>();
  /** When the queue was last empty, or last started a wake. */
  #movedAt = 0;
  #places = FIRST_PLACES;
  readonly #nextCheck: Alarm;

  constructor(groups: HostedGroups, port: WakeQueuePort) {
    this.#groups = groups;
    this.#port = port;
    this.#nextCheck = port.scope.alarm(() => this.#advance(true));
    port.scope.onStop(() => this.#waiting.clear());
  }

  /** Wakes a sleeping group now, or when its turn comes. */
  add(hosted: HostedGroup): void {
    if (this.#waiting.size === 0) this.#movedAt = this.#port.clock.now();
    this.#waiting.add(hosted);
    if (!this.#nextCheck.isSet) this.#advance(false);
  }

  /** Call it with the new replica of a group that may sleep, whatever has woken it. */
  onOpened(replica: Replica): void {
    const { clock } = this.#port;
    const until = clock.now() + PATIENCE_MS;
    replica.isWaking = (): boolean => clock.now() < until && canElect(replica, this.#port);
  }

  /** Takes a group out of the queue. Returns whether it was waiting. */
  delete(hosted: HostedGroup): boolean {
    return this.#waiting.delete(hosted);
  }

  #advance(isPeriodic: boolean): void {
    const { clock, openMax } = this.#port;
    const now = clock.now();
    this.#review(now, isPeriodic);
    let taken = [...this.#started.values()].filter((since) => now - since < STUCK_MS).length;
    for (const hosted of this.#waiting) {
      if (taken >= this.#places || this.#groups.awake.size >= openMax) break;
      taken++;
      this.#waiting.delete(hosted);
      this.#started.set(hosted, now);
      this.#movedAt = now;
      this.#port.wake(hosted);
    }
    if (now - this.#movedAt >= NO_ROOM_MS) this.#refuseAll();
    if (this.#waiting.size > 0) this.#nextCheck.set(CHECK_MS);
  }

  /** Forgets the wakes that have ended. Only a periodic check knows how long they took. */
  #review(now: number, isPeriodic: boolean): void {
    for (const [hosted, since] of this.#started) {
      const progress = this.#progressOf(hosted);
      if (progress === 'waking' && now - since < PATIENCE_MS) continue;
      this.#started.delete(hosted);
      if (progress !== 'led' || !isPeriodic) continue;
      if (now - since < SLOW_MS)
        this.#places = Math.min(PLACES_MAX, this.#places + 1 / this.#places);
      else this.#places = Math.max(PLACES_MIN, this.#places / 2);
    }
  }

  #progressOf({ stage, open, isReady }: HostedGroup): 'waking' | 'led' | 'hopeless' {
    if (open === null) return stage === 'waking' ? 'waking' : 'hopeless';
    if (!isReady) return 'waking';
    const { replica } = open.group;
    if (replica.isLeader ? replica.isReady : replica.leadership.leader !== null) return 'led';
    return canElect(replica, this.#port) ? 'waking' : 'hopeless';
  }

  #refuseAll(): void {
    const text =
      `Cannot open the database: ${this.#groups.awake.size} others are in use on this node, ` +
      'and its limit on open files allows no more. Raise the limit (ulimit -n, LimitNOFILE)';
    for (const { plan } of this.#waiting)
      this.onRefused(plan.group, new QuorliteError('overloaded', text));
    this.#waiting.clear();
  }
}
