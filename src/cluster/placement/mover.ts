import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Alarm } from '../../base/system/scope.ts';
import { isAtTeam } from '../../replication/host/membership/team-steps.ts';
import type { Position } from '../../replication/raft/entry.ts';
import { movingIn } from '../catalog/placement/cohorts.ts';
import { arrivedAt } from '../catalog/placement/placement.ts';
import { changesFor } from '../catalog/placement/transitions.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { PastHandOver } from '../past/hand-over.ts';

/** The pause between two looks while a database moves to this node, and at other work. */
const MOVING_MS = 25;
const WAITING_MS = 1000;

/** How many copies a node deletes at a time. */
const VACATING_MAX = 4;

/**
 * A node's own part in moves. It tells the catalog when a group that it leads has reached its goal,
 * and deletes the copies that are no longer needed. The leader's `Membership` does the move itself.
 */
export class Mover {
  readonly #parts: Parts;
  readonly #past: PastHandOver;
  /** The groups for which a step is under way. */
  readonly #busy = new Set<GroupId>();
  #vacating = 0;
  readonly #nextLook: Alarm;

  constructor(parts: Parts, past: PastHandOver) {
    this.#parts = parts;
    this.#past = past;
    this.#nextLook = parts.scope.alarm(() => this.look());
  }

  /** Starts the steps that are due. Call it after each change of the catalog. */
  look(): void {
    const { agent, node } = this.#parts;
    if (agent.isStopped || !agent.isCurrent) return;
    const arriving = movingIn(agent.catalog).filter(
      ({ placement }) => placement?.goal?.includes(node.incarnation) === true,
    );
    for (const record of arriving)
      if (this.#arrivalOf(record) !== null) this.#start(record.id, () => this.#noteArrival(record));
    const { surplus } = agent;
    for (const id of surplus) {
      if (this.#vacating >= VACATING_MAX) break;
      if (this.#isUnneeded(id)) this.#start(id, () => this.#vacate(id));
    }
    this.#nextLook.cancel();
    if (arriving.length > 0 || surplus.size > 0)
      this.#nextLook.set(arriving.length > 0 ? MOVING_MS : WAITING_MS);
  }

  #start(id: GroupId, step: () => Promise<void>): void {
    const { scope, logger } = this.#parts;
    if (this.#busy.has(id)) return;
    this.#busy.add(id);
    step().then(
      () => this.#busy.delete(id),
      (error: unknown) => {
        if (scope.isStopped) return;
        scope.expect(error, isOperational);
        logger.info?.('The move of a database has to wait', {
          group: id,
          reason: messageOf(error),
        });
        scope.after(WAITING_MS, () => this.#busy.delete(id));
      },
    );
  }

  /** If this node leads a group whose committed members are its goal, returns a committed entry. */
  #arrivalOf({ id, placement }: DatabaseRecord): Position | null {
    const { groups } = this.#parts.node.host;
    const replica = groups.replica(id);
    // Without clients, the group may have fallen asleep at its goal.
    if (replica === null) groups.wake(id);
    if (replica?.isReady !== true) return null;
    const { config, configIndex, commit, term } = replica.raft.status();
    const hasArrived = configIndex <= commit && isAtTeam(config, placement?.goal ?? []);
    return hasArrived ? { index: commit, term } : null;
  }

  async #noteArrival(record: DatabaseRecord): Promise<void> {
    const { agent, node, table } = this.#parts;
    const { id, placed, placement } = record;
    await this.#past.awaitArrival(record);
    // A successor may have taken the group elsewhere, which only a majority can tell.
    await node.held.get(id)?.use((database) => database.caughtUp(STEP_MS));
    const settled = this.#arrivalOf(record);
    if (settled === null || placement === null) return;
    const arrived = arrivedAt(placement, settled, node.members);
    await table.change(changesFor({ kind: 'place', id, placed, placement: arrived }), STEP_MS);
    await agent.catchUp(STEP_MS);
  }

  /** The catalog may be outdated, so the group's own log must not show a later return. */
  #isUnneeded(id: GroupId): boolean {
    const { agent, node } = this.#parts;
    const placement = agent.catalog.databases.get(id)?.placement ?? null;
    if (placement?.goal !== null || !agent.surplus.has(id)) return false;
    return !node.host.groups.hasReturned(id, placement.settled);
  }

  async #vacate(id: GroupId): Promise<void> {
    const { agent } = this.#parts;
    this.#vacating++;
    try {
      await this.#past.give(id);
    } finally {
      this.#vacating--;
      // If this fails, the other copies get their turn first.
      if (agent.surplus.delete(id)) agent.surplus.add(id);
    }
    if (!agent.isStopped && this.#isUnneeded(id)) agent.vacate(id);
  }
}
