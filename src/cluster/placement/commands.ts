import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { PlacementCounts } from '../../base/pure/node-figures.ts';
import type { MoveOptions, PlacementControl, PlacementReport } from '../../base/pure/placement.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Change } from '../catalog/ask.ts';
import { checkPlacement, unlessOutdated } from '../catalog/placement/check.ts';
import { cohortsAfter } from '../catalog/placement/cohorts.ts';
import { Landscape } from '../catalog/placement/landscape.ts';
import { ASSIGNED_MAX } from '../catalog/placement/next-moves.ts';
import { areSameNodes, type Team } from '../catalog/placement/placement.ts';
import { planPlacement } from '../catalog/placement/plan.ts';
import { nodesFor } from '../catalog/placement/teams.ts';
import { changesFor, setDrain } from '../catalog/placement/transitions.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import type { Operations } from '../control/operations.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Reconciler } from '../control/reconciler.ts';
import { preparePlacement } from '../control/sites.ts';
import { NAMED_MAX } from '../redundancy/advice.ts';
import type { Redundancy } from '../redundancy/redundancy.ts';
import { drainObstacleOf } from '../redundancy/removal-rules.ts';
import type { DepartureCheck } from '../scrub/departure-check.ts';
import { type Assignment, planRebalance } from './rebalance.ts';
import { countsIn, reportOn } from './report.ts';

type CommandParts = Parts & {
  readonly operations: Operations;
  readonly reconciler: Reconciler;
  readonly redundancy: Redundancy;
  readonly departureCheck: DepartureCheck;
};

/** How long a drain waits for the other nodes to read their files. */
const DRAIN_CHECK_MS = 5000;

/** How often a command decides again because another has changed the placement meanwhile. */
const ATTEMPTS_MAX = 20;

/** What an operator can ask of the placement. Each command only edits rows of the catalog. */
export class Placements implements PlacementControl {
  readonly #parts: () => CommandParts;

  constructor(parts: () => CommandParts) {
    this.#parts = parts;
  }

  async report(): Promise<PlacementReport> {
    return this.#reportOn(await this.#current());
  }

  /** Reports on this member's catalog, without asking any node. */
  ownReport(): PlacementReport {
    const { agent, reconciler } = this.#parts();
    return reportOn(agent.catalog, reconciler.presence);
  }

  /** Counts in this node's catalog, which needs no leader. Returns null if it is not a member. */
  counts(): PlacementCounts | null {
    try {
      const { agent, reconciler } = this.#parts();
      return countsIn(agent.catalog, reconciler.presence);
    } catch (error) {
      if (error instanceof QuorliteError) return null;
      throw error;
    }
  }

  async drain(
    id: string,
    { dryRun = false, undo = false }: Parameters<PlacementControl['drain']>[1] = {},
  ): Promise<PlacementReport> {
    const attempt = `Cannot drain ${id}`;
    if (!undo) {
      if (!dryRun) await this.#checkRemaining(id);
      const report = await this.#parts().redundancy.report({ limit: NAMED_MAX });
      const obstacle = drainObstacleOf(report, id);
      if (obstacle !== null) throw new QuorliteError('membership', `${attempt}: ${obstacle}`);
    }
    return await this.#decide(async (catalog) => {
      const { incarnation } = this.#member(id, attempt);
      const drains = new Set(catalog.drains);
      if (undo) drains.delete(incarnation);
      else drains.add(incarnation);
      const planned = this.#reportOn({ ...catalog, drains });
      if (!undo) checkDrain(id, this.#reportOn(catalog), planned);
      if (dryRun || drains.size === catalog.drains.size) return planned;
      const guard = checkPlacement(this.#landscapeOf(catalog), attempt, []);
      const count = await this.#write([guard, ...setDrain(incarnation, !undo)]);
      return count === 0 ? null : this.#afterChange(planned);
    });
  }

  async move(
    name: string,
    to: readonly string[],
    { dryRun }: MoveOptions = {},
  ): Promise<PlacementReport> {
    return await this.#decide(async (catalog) => {
      const { record } = this.#parts().operations.get(name);
      if (catalog.databases.get(record.id) === undefined) return null;
      const { team, guard } = this.#checkMove(catalog, record, to);
      const assignment: Assignment = { kind: 'assign', ids: [record.id], from: record.team, team };
      const planned = this.#reportOn(assigned(catalog, assignment));
      if (dryRun === true) return planned;
      const count = await this.#write([guard, ...changesFor(assignment)]);
      return count === 0 ? null : this.#afterChange(planned);
    });
  }

  async rebalance({ dryRun }: MoveOptions = {}): Promise<PlacementReport> {
    const catalog = await this.#current();
    const all = planRebalance(catalog, this.#parts().reconciler.presence);
    const planned = this.#reportOn(all.reduce(assigned, catalog));
    if (dryRun === true || all.length === 0) return planned;
    let count = 0;
    for (const assignment of all)
      for (let at = 0; at < assignment.ids.length; at += ASSIGNED_MAX) {
        const ids = assignment.ids.slice(at, at + ASSIGNED_MAX);
        count += await this.#assign({ ...assignment, ids }).catch((cause: unknown) => {
          if (count === 0) throw cause;
          const text = `Only ${count} databases got their new team (${messageOf(cause)})`;
          throw new QuorliteError('unknown-outcome', `${text}. Repeat the command`, { cause });
        });
      }
    if (count === 0) throw changedMeanwhile();
    return this.#afterChange(planned);
  }

  /** Assigns those databases that still have their team, and returns their number. */
  #assign({ ids, from, team: { copies, nodes } }: Assignment): Promise<number> {
    return this.#decide(async (catalog) => {
      const landscape = this.#landscapeOf(catalog);
      const proposals = ids
        .flatMap((id) => catalog.databases.get(id) ?? [])
        .filter(({ team, settings }) => team === from && settings.copies === copies)
        .map((record) => ({ need: landscape.needOf(record), nodes }));
      if (proposals.length === 0) return 0;
      const guard = checkPlacement(landscape, 'Cannot rebalance', proposals);
      const team = landscape.teamOn(copies, nodes);
      const count = await this.#write([guard, ...changesFor({ kind: 'assign', ids, from, team })]);
      return count === 0 ? null : count;
    });
  }

  /** @throws {QuorliteError} unless the database can move to the nodes `to`, and stay there */
  #checkMove(
    catalog: Catalog,
    record: DatabaseRecord,
    to: readonly string[],
  ): { team: Team; guard: Change } {
    const { copies } = record.settings;
    const attempt = `Cannot move ${record.name}`;
    const refuse = (reason: string): never => {
      throw new QuorliteError('invalid-request', `${attempt}: ${reason}`);
    };
    if (copies === 0) refuse('it is on all nodes. First set "copies" to 3 or 5');
    if (to.length !== copies || new Set(to).size !== copies)
      refuse(`name ${copies} different nodes`);
    const { presence } = this.#parts().reconciler;
    // The moves of the other databases have booked their room already.
    const cohorts = cohortsAfter(catalog.cohorts, [record], []);
    const { landscape } = planPlacement({ ...catalog, cohorts }, presence);
    const need = landscape.needOf(record);
    const members = to.map((one) => this.#member(one, attempt));
    for (const member of members) {
      const { id, incarnation } = member;
      if (!landscape.eligible.includes(member))
        refuse(`${id} is drained or leaving, or has the role replica or witness`);
      if (!presence.isPresent(incarnation)) refuse(`${id} is absent`);
      if (presence.lost.has(incarnation))
        refuse(`${id} keeps failing. It gets copies once it has run for --replace-after`);
      if (landscape.isAvoided(incarnation, need) || need.avoided.includes(incarnation))
        refuse(`a move to ${id} has made no progress. Check its log`);
    }
    const nodes = members.map(({ incarnation }) => incarnation);
    const guard = checkPlacement(landscape, attempt, [{ need, nodes }]);
    if (!areSameNodes(nodesFor(landscape, need, nodes), nodes))
      refuse('these nodes share a zone, although another zone has a node. Choose one from each');
    return { team: landscape.teamOn(copies, nodes), guard };
  }

  /** Calls `attempt` with the current catalog, and again if it returns null for an outdated one. */
  async #decide<T>(attempt: (catalog: Catalog) => Promise<T | null>): Promise<T> {
    for (let count = 0; count < ATTEMPTS_MAX; count++) {
      const result = await attempt(await this.#current());
      if (result !== null) return result;
    }
    throw changedMeanwhile();
  }

  /** Returns how many rows the last statement has changed, or 0 if the guard has failed. */
  async #write(changes: readonly Change[]): Promise<number> {
    const parts = this.#parts();
    await preparePlacement(parts);
    return (await parts.table.change(changes, STEP_MS).catch(unlessOutdated)).rowsAffected;
  }

  #landscapeOf(catalog: Catalog): Landscape {
    return new Landscape(catalog, this.#parts().reconciler.presence);
  }

  /** The change has succeeded, even if this node cannot see it yet. */
  async #afterChange(planned: PlacementReport): Promise<PlacementReport> {
    return (await this.report().catch(nullIf(isOperational))) ?? planned;
  }

  async #current(): Promise<Catalog> {
    const { agent, reconciler } = this.#parts();
    await agent.catchUp(STEP_MS);
    await reconciler.watch.refresh(0);
    return agent.catalog;
  }

  #reportOn(catalog: Catalog): PlacementReport {
    return reportOn(catalog, this.#parts().reconciler.presence);
  }

  /** A move checks what it copies. So a long check of the others goes on beside the drain. */
  async #checkRemaining(id: string): Promise<void> {
    const { node, clock, departureCheck } = this.#parts();
    const { incarnation } = this.#member(id, `Cannot drain ${id}`);
    if (id !== node.id && !node.isConnected(incarnation)) return;
    await departureCheck.run(id, clock.now() + DRAIN_CHECK_MS).catch(nullIf('timeout'));
  }

  #member(id: string, attempt: string): Member {
    const { members } = this.#parts().node;
    const member = members.find((one) => one.id === id);
    if (member !== undefined) return member;
    const ids = members.map((one) => one.id).join(', ');
    throw new QuorliteError(
      'invalid-request',
      `${attempt}: there is no member ${id}; the members are ${ids}`,
    );
  }
}

/** Refuses a drain that would leave copies on its node, or put more on another that must go. */
function checkDrain(id: string, before: PlacementReport, after: PlacementReport): void {
  const onUnwanted = ({ nodes }: PlacementReport): number =>
    nodes
      .filter((node) => node.id !== id && (node.state === 'drained' || node.state === 'leaving'))
      .reduce((sum, { planned }) => sum + planned, 0);
  const own = after.nodes.find((node) => node.id === id)?.planned ?? 0;
  const count = own + Math.max(0, onUnwanted(after) - onUnwanted(before));
  if (count === 0) return;
  const text = `Cannot drain ${id}: no other node can take ${count} of its databases`;
  const remedy = after.stuck === 0 ? 'Start or add one' : 'Free disk space, or add one';
  throw new QuorliteError('invalid-request', `${text}. ${remedy}`);
}

function changedMeanwhile(): QuorliteError {
  return new QuorliteError('moved', 'the databases or teams have just changed: try again');
}

/** Returns the teams and cohorts of a catalog after an assignment. */
function assigned(catalog: Catalog, { ids, team }: Assignment): Catalog {
  const before = ids.map((id) => must(catalog.databases.get(id), () => `No database ${id}`));
  const after = before.map((record) => ({ ...record, team: team.id }));
  const teams = new Map(catalog.teams).set(team.id, team);
  return { ...catalog, teams, cohorts: cohortsAfter(catalog.cohorts, before, after) };
}
