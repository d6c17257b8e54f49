/**
 * Runs the background work of all databases on a node: sinks, backups, the archive and upkeep. A
 * service has no loop that waits for one database after another. It *checks* a database when that
 * wakes, when its row changes, or at a time that it has asked for, and queues a *task* for whatever
 * has to wait. So a sleeping database costs nothing, and one that hangs delays no other team.
 */

import type { Timer } from '../../base/pure/clock.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Agent } from '../control/agent.ts';
import type { Parts } from '../control/parts.ts';
import { type DatabaseCheck, Duty } from './duty.ts';
import { OVERDUE_MS, WorkReports } from './reports.ts';
import { DatabaseSurroundings } from './surroundings.ts';
import { TaskQueue } from './task-queue.ts';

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
  #timer: Timer;

  constructor(parts: Parts) {
    this.parts = parts;
    this.surroundings = new DatabaseSurroundings(parts);
    this.reports = new WorkReports(parts.clock, (name) => this.obstacleOf(name));
    this.#named = parts.agent.named;
    this.#timer = this.#logLater();
    parts.node.host.groups.onWoken = (group) => this.#onWoken(group);
  }

  /** Calls `check` for every database, and from then on whenever that is due. */
  addDuty(check: DatabaseCheck): Duty {
    const { agent, clock } = this.parts;
    const duty = new Duty(clock, check);
    this.#duties.push(duty);
    if (agent.isStopped) duty.stop();
    for (const name of agent.named.keys()) duty.checkIn(name, 0);
    return duty;
  }

  /** Returns a queue whose lanes share `places`. */
  addQueue(places: number): TaskQueue {
    const queue = new TaskQueue(this.parts.clock, this.surroundings, places);
    this.#queues.push(queue);
    return queue;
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

  stop(): void {
    this.#timer.cancel();
    for (const duty of this.#duties) duty.stop();
    for (const queue of this.#queues) queue.stop();
  }

  #onWoken(group: GroupId): void {
    this.surroundings.onWoken(group);
    for (const queue of this.#queues) queue.reconsider(group);
    const name = this.parts.agent.catalog.databases.get(group)?.name ?? null;
    if (name !== null) for (const duty of this.#duties) duty.checkIn(name, 0);
    this.onWoken(group);
  }

  #logLater(): Timer {
    return this.parts.clock.after(OVERDUE_MS / 2, () => {
      this.reports.log(this.parts.logger);
      this.#timer = this.#logLater();
    });
  }
}
