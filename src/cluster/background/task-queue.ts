/**
 * Decides when the tasks of one kind of work run. They wait in *lanes*: each team has one for
 * databases in use, one for sleeping ones, and one for those whose last task failed.
 *
 * - A lane gets an equal share of the places, and at least one, whatever the others still hold. So
 *   tasks that hang delay only their own lane.
 * - A team that seems to have no majority tries only one of its databases, until that succeeds.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../base/system/scope.ts';

/** How often waiting tasks are reconsidered. A crowded node starts one of each lane that often. */
const AGAIN_MS = 250;

/** A team without a majority tries another database after this long. */
const PROBE_MS = 60_000;

/** Does some work on a database. It resolves with whether it has succeeded, and never rejects. */
export type BackgroundTask = () => Promise<boolean>;

/** What a queue needs to know about the databases. */
export interface QueueSurroundings {
  /** Returns the same text for all databases that are on the same nodes. */
  teamOf(group: GroupId): string;
  /** Says why a database probably cannot be reached, or returns null. */
  obstacleOf(group: GroupId): string | null;
  isInUse(group: GroupId): boolean;
  /** Whether the node has too many databases in memory to wake more at full speed. */
  readonly isCrowded: boolean;
}

interface Lane {
  readonly key: string;
  readonly team: string;
  readonly waiting: Map<GroupId, BackgroundTask>;
  running: number;
  startedAt: number;
}

/** Runs at most one task for each database at a time. */
export class TaskQueue {
  readonly #scope: Scope;
  readonly #around: QueueSurroundings;
  readonly #places: number;
  readonly #lanes = new Map<string, Lane>();
  /** The lane of each task that waits. */
  readonly #waiting = new Map<GroupId, Lane>();
  readonly #running = new Set<GroupId>();
  /** The tasks that are submitted when the running one of their database has ended. */
  readonly #following = new Map<GroupId, BackgroundTask>();
  readonly #failed = new Set<GroupId>();
  /** The one database that each team without a majority tries. */
  readonly #probes = new Map<string, { readonly group: GroupId; readonly until: number }>();
  readonly #again: Alarm;
  #isDeferred = false;

  constructor(scope: Scope, around: QueueSurroundings, places: number) {
    this.#scope = scope.child();
    this.#around = around;
    this.#places = places;
    this.#again = this.#scope.alarm(() => this.#startAll());
    this.#scope.onStop(() => this.clear());
  }

  /** Queues a task, unless the database has one. The task never starts within this call. */
  submit(group: GroupId, task: BackgroundTask): void {
    if (this.#scope.isStopped || this.#waiting.has(group) || this.#running.has(group)) return;
    const lane = this.#laneFor(group);
    lane.waiting.set(group, task);
    this.#waiting.set(group, lane);
    this.#startSoon();
  }

  /** Like `submit`, for a change that a running task may have missed: `task` then follows it. */
  submitAgain(group: GroupId, task: BackgroundTask): void {
    if (this.#running.has(group)) this.#following.set(group, task);
    else this.submit(group, task);
  }

  /** Whether another task follows the running one of a database. */
  runsAgain(group: GroupId): boolean {
    return this.#following.has(group);
  }

  /** Moves a waiting task to another lane, if its database has woken or has other nodes now. */
  reconsider(group: GroupId): void {
    const lane = this.#waiting.get(group);
    const task = lane?.waiting.get(group);
    if (task === undefined || lane === this.#laneFor(group)) return;
    this.cancel(group);
    this.submit(group, task);
  }

  /** Removes the task of a database, unless it has started. */
  cancel(group: GroupId): void {
    this.#waiting.get(group)?.waiting.delete(group);
    this.#waiting.delete(group);
  }

  /** Forgets the failures of a database that has ended. */
  forget(group: GroupId): void {
    this.#failed.delete(group);
  }

  /** Removes all tasks that have not started. */
  clear(): void {
    for (const group of this.#waiting.keys()) this.cancel(group);
  }

  stop(): void {
    this.#scope.stop();
  }

  #laneFor(group: GroupId): Lane {
    const team = this.#around.teamOf(group);
    const use = this.#around.isInUse(group) ? 'in use' : 'asleep';
    const key = `${team} ${this.#failed.has(group) ? 'failed' : use}`;
    const known = this.#lanes.get(key);
    if (known !== undefined) return known;
    const lane: Lane = { key, team, waiting: new Map(), running: 0, startedAt: -Infinity };
    this.#lanes.set(key, lane);
    return lane;
  }

  #startSoon(): void {
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    void Promise.resolve().then(() => {
      this.#isDeferred = false;
      this.#startAll();
    });
  }

  #startAll(): void {
    for (const { key, waiting, running } of this.#lanes.values())
      if (waiting.size + running === 0) this.#lanes.delete(key);
    const share = Math.ceil(this.#places / this.#lanes.size);
    for (const lane of this.#lanes.values())
      while (lane.running < share) if (!this.#startNext(lane)) break;
    if (this.#waiting.size > 0) this.#again.set(AGAIN_MS);
  }

  /** Returns false if no task of the lane may start now. */
  #startNext(lane: Lane): boolean {
    const around = this.#around;
    const now = this.#scope.clock.now();
    const [first] = lane.waiting.keys();
    if (first === undefined) return false;
    const group = around.obstacleOf(first) === null ? first : this.#probeOf(lane.team, first);
    const task = lane.waiting.get(group);
    if (task === undefined) return false;
    if (around.isCrowded && !around.isInUse(group) && now < lane.startedAt + AGAIN_MS) return false;
    this.cancel(group);
    this.#running.add(group);
    lane.running++;
    lane.startedAt = now;
    this.#scope.spawn(task().then((hasSucceeded) => this.#onEnded(lane, group, hasSucceeded)));
    return true;
  }

  #onEnded(lane: Lane, group: GroupId, hasSucceeded: boolean): void {
    this.#running.delete(group);
    lane.running--;
    if (hasSucceeded) {
      this.#failed.delete(group);
      this.#probes.delete(lane.team);
    } else this.#failed.add(group);
    const next = this.#following.get(group);
    this.#following.delete(group);
    if (next !== undefined) this.submit(group, next);
    this.#startSoon();
  }

  #probeOf(team: string, first: GroupId): GroupId {
    const now = this.#scope.clock.now();
    const probe = this.#probes.get(team);
    if (probe !== undefined && now < probe.until) return probe.group;
    this.#probes.set(team, { group: first, until: now + PROBE_MS });
    return first;
  }
}
