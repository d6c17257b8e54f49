import { must } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { MoveOptions, PlacementControl, PlacementReport } from '../../base/pure/placement.ts';
import type { Member } from '../../replication/raft/config.ts';
import { cohortsAfter, cohortsIn } from '../catalog/placement/cohorts.ts';
import { ASSIGNED_MAX } from '../catalog/placement/next-moves.ts';
import { areSameNodes } from '../catalog/placement/placement.ts';
import { landscapeOf, overMoreZones, teamOn } from '../catalog/placement/teams.ts';
import { changesFor, setDrain } from '../catalog/placement/transitions.ts';
import type { Catalog } from '../catalog/records.ts';
import type { Operations } from '../control/operations.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Reconciler } from '../control/reconciler.ts';
import { preparePlacement } from '../control/sites.ts';
import { type Assignment, planRebalance } from './rebalance.ts';
import { lackingIn, reportOn } from './report.ts';

type CommandParts = Parts & { readonly operations: Operations; readonly reconciler: Reconciler };

/** How many databases have the setting `copies`, lack a copy, and have yet to move. */
export type PlacementCounts = Readonly<Record<'databases' | 'lacking' | 'remaining', number>>;

/** What an operator can ask of the placement. Each command only edits rows of the catalog. */
export class Placements implements PlacementControl {
  readonly #parts: () => CommandParts;

  constructor(parts: () => CommandParts) {
    this.#parts = parts;
  }

  async report(): Promise<PlacementReport> {
    return this.#reportOn(await this.#current());
  }

  /** Counts in this node's catalog, which needs no leader. Returns null if it is not a member. */
  counts(): PlacementCounts | null {
    try {
      const {
        agent: { catalog },
        reconciler: { presence },
      } = this.#parts();
      return {
        databases: cohortsIn(catalog).reduce((sum, { records }) => sum + records.size, 0),
        lacking: lackingIn(catalog, presence),
        remaining: reportOn(catalog, presence).remaining,
      };
    } catch (error) {
      if (error instanceof QuorliteError) return null;
      throw error;
    }
  }

  async drain(
    id: string,
    { dryRun = false, undo = false }: Parameters<PlacementControl['drain']>[1] = {},
  ): Promise<PlacementReport> {
    const catalog = await this.#current();
    const { incarnation } = this.#member(id, `Cannot drain ${id}`);
    const drains = new Set(catalog.drains);
    if (undo) drains.delete(incarnation);
    else drains.add(incarnation);
    const planned = this.#reportOn({ ...catalog, drains });
    const stay = planned.nodes.find((node) => node.id === id)?.planned ?? 0;
    if (!undo && stay > 0) {
      const text = `Cannot drain ${id}: no other node can take ${stay} of its databases`;
      throw new QuorliteError('invalid-request', `${text}. Start or add one`);
    }
    if (dryRun) return planned;
    await preparePlacement(this.#parts());
    await this.#parts().table.change(setDrain(incarnation, !undo), STEP_MS);
    return this.#afterChange(planned);
  }

  async move(
    name: string,
    to: readonly string[],
    options: MoveOptions = {},
  ): Promise<PlacementReport> {
    const catalog = await this.#current();
    const { operations, reconciler } = this.#parts();
    const {
      id,
      settings: { copies },
      team: from,
    } = operations.get(name).record;
    const refuse = (reason: string): never => {
      throw new QuorliteError('invalid-request', `Cannot move ${name}: ${reason}`);
    };
    if (copies === 0) refuse('it is on all nodes. First set "copies" to 3 or 5');
    if (to.length !== copies || new Set(to).size !== copies)
      refuse(`name ${copies} different nodes`);
    const landscape = landscapeOf(catalog, reconciler.presence);
    const members = to.map((one) => this.#member(one, `Cannot move ${name}`));
    for (const member of members) {
      if (!landscape.eligible.includes(member))
        refuse(`${member.id} is drained or leaving, or has the role replica or witness`);
      if (!landscape.presence.isPresent(member.incarnation)) refuse(`${member.id} is absent`);
    }
    const nodes = members.map(({ incarnation }) => incarnation);
    const team = teamOn(landscape, { copies, nodes });
    if (!areSameNodes(overMoreZones(landscape, team), nodes))
      refuse('these nodes share a zone, although another zone has a node. Choose one from each');
    return this.#assign(catalog, [{ kind: 'assign', ids: [id], from, team }], options);
  }

  async rebalance(options: MoveOptions = {}): Promise<PlacementReport> {
    const catalog = await this.#current();
    return this.#assign(
      catalog,
      planRebalance(catalog, this.#parts().reconciler.presence),
      options,
    );
  }

  async #assign(
    catalog: Catalog,
    all: readonly Assignment[],
    { dryRun }: MoveOptions,
  ): Promise<PlacementReport> {
    const planned = this.#reportOn(all.reduce(assigned, catalog));
    if (dryRun === true || all.length === 0) return planned;
    await preparePlacement(this.#parts());
    let count = 0;
    for (const assignment of all)
      for (let at = 0; at < assignment.ids.length; at += ASSIGNED_MAX) {
        const changes = changesFor({
          ...assignment,
          ids: assignment.ids.slice(at, at + ASSIGNED_MAX),
        });
        const changed = await this.#parts()
          .table.change(changes, STEP_MS)
          .catch((cause: unknown) => {
            if (count === 0) throw cause;
            const text = `Only ${count} databases got their new team (${messageOf(cause)})`;
            throw new QuorliteError('unknown-outcome', `${text}. Repeat the command`, { cause });
          });
        count += changed.rowsAffected;
      }
    if (count === 0)
      throw new QuorliteError('moved', 'the databases or teams have just changed: try again');
    return this.#afterChange(planned);
  }

  /** The change has succeeded, even if this node cannot see it yet. */
  #afterChange(planned: PlacementReport): Promise<PlacementReport> {
    return this.report().catch(() => planned);
  }

  async #current(): Promise<Catalog> {
    const { agent } = this.#parts();
    await agent.catchUp(STEP_MS);
    return agent.catalog;
  }

  #reportOn(catalog: Catalog): PlacementReport {
    return reportOn(catalog, this.#parts().reconciler.presence);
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

/** Returns the teams and cohorts of a catalog after an assignment. */
function assigned(catalog: Catalog, { ids, team }: Assignment): Catalog {
  const before = ids.map((id) => must(catalog.databases.get(id), () => `No database ${id}`));
  const after = before.map((record) => ({ ...record, team: team.id }));
  const teams = new Map(catalog.teams).set(team.id, team);
  return { ...catalog, teams, cohorts: cohortsAfter(catalog.cohorts, before, after) };
}
