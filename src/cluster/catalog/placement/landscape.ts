/** What the choice of nodes depends on. Nothing here does I/O. */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import type { GroupId, Incarnation } from '../../../base/pure/ids.ts';
import type { Member } from '../../../replication/raft/config.ts';
import type { Catalog, DatabaseRecord } from '../records.ts';
import { cohortsIn } from './cohorts.ts';
import { areSameNodes, type Presence, SMALL_BYTES, type Team } from './placement.ts';

/** A smaller database counts as this large in a node's load, so small ones spread by number. */
export const WEIGHT_MIN = 1_048_576;

/** What one database needs of its nodes. */
export interface Need {
  readonly copies: number;
  readonly bytes: number;
  /** The nodes that have a complete copy, and so need no room. */
  readonly holders: readonly Incarnation[];
  /** The nodes on which a copy is arriving, with the bytes that each has so far. */
  readonly arriving: ReadonlyMap<Incarnation, number>;
  /** The nodes on which its present move was stuck. */
  readonly avoided: readonly Incarnation[];
}

/** Returns the need of a database that no node has yet. */
export function newNeed(copies: number, bytes: number): Need {
  return { copies, bytes, holders: [], arriving: new Map(), avoided: [] };
}

/** Whether a node has a role with which it can be in a team. */
export function mayKeepCopies({ role }: Pick<Member, 'role'>): boolean {
  return role === 'voter' || role === 'standby';
}

/** The teams, and the load and room of each node. A plan books its choices here. */
export class Landscape {
  readonly catalog: Catalog;
  readonly presence: Presence;
  /** Those of the catalog, and those that were booked. */
  readonly teams: Team[];
  /** The members that may keep copies, even if they are drained or absent. */
  readonly suited: readonly Member[];
  /** Those that are not drained. */
  readonly eligible: readonly Member[];
  /** The nodes on which any present move was stuck. */
  readonly #avoided: ReadonlySet<Incarnation>;
  readonly #bookedBytes = new Map<Incarnation, number>();
  /** Computed at the first use, because that visits every large database. */
  #loads: Map<Incarnation, number> | null = null;

  constructor(catalog: Catalog, presence: Presence) {
    this.catalog = catalog;
    this.presence = presence;
    this.teams = [...catalog.teams.values()];
    this.suited = presence.members.filter(
      (member) => mayKeepCopies(member) && !catalog.departures.has(member.incarnation),
    );
    this.eligible = this.suited.filter(({ incarnation }) => !catalog.drains.has(incarnation));
    this.#avoided = new Set(
      cohortsIn(catalog).flatMap(({ sample }) => sample.placement?.avoided ?? []),
    );
  }

  sizeOf(id: GroupId): number {
    return this.presence.sizes.get(id) ?? SMALL_BYTES;
  }

  needOf({ id, settings: { copies }, placement }: DatabaseRecord): Need {
    const { members, received } = this.presence;
    const holders = members
      .filter(
        ({ incarnation, role }) => placement?.nodes.includes(incarnation) ?? role !== 'witness',
      )
      .map(({ incarnation }) => incarnation);
    const targets = placement?.goal ?? [];
    const arriving = new Map(targets.map((node) => [node, received.get(node)?.get(id) ?? 0]));
    return { copies, bytes: this.sizeOf(id), holders, arriving, avoided: placement?.avoided ?? [] };
  }

  /** The bytes that a node can still take. It has no limit if it has not reported its space. */
  roomOn(node: Incarnation): number {
    const freeBytes = this.presence.freeBytes.get(node) ?? Infinity;
    return freeBytes - FREE_BYTES.growth - (this.#bookedBytes.get(node) ?? 0);
  }

  /** The bytes that a node can take before it deletes history for them. */
  spareOn(node: Incarnation): number {
    return this.roomOn(node) + FREE_BYTES.growth - FREE_BYTES.history;
  }

  hasRoom(node: Incarnation, need: Need): boolean {
    return need.holders.includes(node) || this.roomOn(node) >= missingBytes(node, need);
  }

  /** Whether a node's disk is well, and takes a copy without deleting history for it. */
  isComfortable(node: Incarnation, need: Need): boolean {
    return this.spareOn(node) >= missingBytes(node, need) && !this.presence.sick.has(node);
  }

  /** Whether moves to a node get stuck. A move that is under way is judged by its own progress. */
  isAvoided(node: Incarnation, { holders, arriving, avoided }: Need): boolean {
    if (holders.includes(node)) return false;
    return arriving.has(node) ? avoided.includes(node) : this.#avoided.has(node);
  }

  /** The weight of a node's databases when all moves have ended. */
  loadOf(node: Incarnation): number {
    return this.#allLoads().get(node) ?? 0;
  }

  /** Returns the first team with these nodes, which it adds if there is none. */
  teamOn(copies: number, nodes: readonly Incarnation[]): Team {
    const same = this.teams.find((one) => one.copies === copies && areSameNodes(one.nodes, nodes));
    if (same !== undefined) return same;
    const team = { id: Math.max(0, ...this.teams.map(({ id }) => id)) + 1, copies, nodes };
    this.teams.push(team);
    return team;
  }

  /** Reserves room on `nodes` for up to `count` databases, and returns for how many. */
  bookRoom(need: Need, nodes: readonly Incarnation[], count: number): number {
    const taking = nodes.filter((node) => missingBytes(node, need) > 0 && this.hasRoom(node, need));
    const limits = taking.map((node) => Math.floor(this.roomOn(node) / missingBytes(node, need)));
    const booked = Math.min(count, ...limits);
    for (const node of taking) addTo(this.#bookedBytes, [node], booked * missingBytes(node, need));
    return booked;
  }

  bookLoad(from: readonly Incarnation[], to: readonly Incarnation[], weight: number): void {
    addTo(this.#allLoads(), from, -weight);
    addTo(this.#allLoads(), to, weight);
  }

  /** Returns the nodes of a team of the catalog, or none. */
  nodesOfTeam(id: number | null): readonly Incarnation[] {
    return id === null ? [] : (this.catalog.teams.get(id)?.nodes ?? []);
  }

  #allLoads(): Map<Incarnation, number> {
    if (this.#loads !== null) return this.#loads;
    this.#loads = new Map();
    for (const { sample, records } of cohortsIn(this.catalog))
      addTo(this.#loads, this.nodesOfTeam(sample.team), records.size * WEIGHT_MIN);
    for (const [id, bytes] of this.presence.sizes) {
      const record = bytes > WEIGHT_MIN ? this.catalog.databases.get(id) : undefined;
      if (record !== undefined)
        addTo(this.#loads, this.nodesOfTeam(record.team), bytes - WEIGHT_MIN);
    }
    return this.#loads;
  }
}

/** Adds `amount` to the sum of each key. */
export function addTo<K>(sums: Map<K, number>, keys: readonly K[], amount: number): void {
  for (const key of keys) sums.set(key, (sums.get(key) ?? 0) + amount);
}

function missingBytes(node: Incarnation, { bytes, holders, arriving }: Need): number {
  return holders.includes(node) ? 0 : Math.max(0, bytes - (arriving.get(node) ?? 0));
}
