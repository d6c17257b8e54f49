/**
 * Runs the background work of all databases on a node: sinks, backups, the archive, the past and
 * upkeep. A service has no loop that waits for one database after another. It *checks* a database
 * when that wakes, when its row changes, or at a time that it has asked for, and queues a *task*
 * for whatever has to wait. So a sleeping database costs nothing, and one that hangs delays no
 * other team.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { Agent } from '../control/agent.ts';
import type { Parts } from '../control/parts.ts';
import { type DatabaseCheck, Duty } from './duty.ts';
import { WorkReports } from './reports.ts';
import { DatabaseSurroundings } from './surroundings.ts';
import { type QueueSurroundings, TaskQueue } from './task-queue.ts';

/** The duties, queues and reports of one member of a cluster. */
export class Scheduler {
  /** A replaceable callback for each group that wakes, or whose log has grown on other nodes. */
  onWoken: (group: GroupId) => void = () => {};
  readonly parts: Parts;
  readonly surroundings: DatabaseSurroundings;
  readonly reports: WorkReports;
  readonly #duties: Duty[] = [];
  readonly #queues: TaskQueue[] = [];
  /** The names as they were at the previous change of the catalog. */
  #named: Agent['named'];

  constructor(parts: Parts) {
    this.parts = parts;
    this.surroundings = new DatabaseSurroundings(parts);
    this.reports = new WorkReports(parts.clock, (name) => this.obstacleOf(name));
    this.#named = parts.agent.named;
    parts.scope.onStop(problemsOf(parts.logger).watch(() => this.reports.problems()));
    parts.node.host.groups.onWoken = (group) => this.#onWoken(group);
  }

  /** Calls `check` for every database, and from then on whenever that is due. */
  addDuty(check: DatabaseCheck): Duty {
    const { agent, scope } = this.parts;
    const duty = new Duty(scope, check);
    this.#duties.push(duty);
    for (const name of agent.named.keys()) duty.checkIn(name, 0);
    return duty;
  }

  /** Returns a queue whose lanes share `places`. */
  addQueue(places: number, around: QueueSurroundings = this.surroundings): TaskQueue {
    const queue = new TaskQueue(this.parts.scope, around, places);
    this.#queues.push(queue);
    return queue;
  }

  /** Like `addQueue`, for work on files. It goes on without a majority, and on a crowded node. */
  addFileQueue(places: number): TaskQueue {
    return this.addQueue(places, {
      teamOf: (group) => this.surroundings.teamOf(group),
      obstacleOf: () => null,
      isInUse: () => false,
      isCrowded: false,
    });
  }

  /** Says why the database of a name probably cannot be reached, or returns null. */
  obstacleOf(name: string): string | null {
    const named = this.parts.agent.named.get(name);
    return named === undefined ? null : this.surroundings.obstacleOf(named.record.id);
  }

  /** Call it after each change of the catalog. It costs as much as the change. */
  onCatalog(): void {
    const { named, catalog } = this.parts.agent;
    for (const name of named.changedSince(this.#named)) {
      for (const duty of this.#duties) duty.checkIn(name, 0);
      const group = this.#named.get(name)?.record.id;
      if (group === undefined) continue;
      for (const queue of this.#queues) {
        if (!catalog.databases.has(group)) queue.forget(group);
        queue.reconsider(group);
      }
    }
    this.#named = named;
  }

  #onWoken(group: GroupId): void {
    this.surroundings.onWoken(group);
    for (const queue of this.#queues) queue.reconsider(group);
    const name = this.parts.agent.catalog.databases.get(group)?.name ?? null;
    if (name !== null) for (const duty of this.#duties) duty.checkIn(name, 0);
    this.onWoken(group);
  }
}
