import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { DatabaseGate } from '../../database/requests/database-gate.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import type { DatabaseNode } from './database-node.ts';
import { MAIN } from './names.ts';
import type { DatabaseRecord, Records } from './records.ts';

/** A database that is listed in the catalog and has been registered on this node. */
export interface Followed {
  readonly record: DatabaseRecord;
  /** The handle for sending requests to the database's replication group. */
  readonly group: DatabaseGate;
}

/** Maps a database name to the replication group that currently holds its data. */
interface Named {
  readonly id: GroupId;
  /** The handle that clients use. It stays valid when the database is replaced. */
  readonly gate: DatabaseGate;
}

/** Keeps this node's databases in sync with the catalog, the cluster-wide list of databases. */
export class FollowedDatabases {
  readonly main: DatabaseGate;
  readonly #clock: Clock;
  readonly #byId = new Map<GroupId, Followed>();
  #names: ReadonlyMap<string, Named> = new Map();
  /** Whether an up-to-date catalog has been applied since the node started. */
  #isCurrent = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.main = new DatabaseGate(clock);
  }

  /** All database names, sorted. */
  get names(): readonly string[] {
    return [...this.#names.keys()];
  }

  /** Returns the database called `name`, or undefined. */
  named(name: string): (Named & Followed) | undefined {
    const named = this.#names.get(name);
    const followed = named === undefined ? undefined : this.#byId.get(named.id);
    return named === undefined || followed === undefined ? undefined : { ...named, ...followed };
  }

  get(id: GroupId): Followed | undefined {
    return this.#byId.get(id);
  }

  /** The databases that are still being created. */
  get unfinished(): readonly DatabaseRecord[] {
    return [...this.#byId.values()].map(({ record }) => record).filter(({ name }) => name === null);
  }

  /**
   * Applies the catalog to this node: adds, renames and removes databases. `isCurrent` says whether
   * the catalog is known to be up to date. An outdated catalog may still list a dropped database,
   * so a database that is new to this node is added only if `isCurrent` is true.
   */
  follow(node: DatabaseNode, { databases, newestId }: Records, isCurrent: boolean): void {
    for (const record of databases) {
      if (!isCurrent && !this.#byId.has(record.id) && !node.had(record.id)) continue;
      const group = this.#byId.get(record.id)?.group ?? this.#add(node, record);
      this.#byId.set(record.id, { record, group });
      // Load a chain-replicated database and keep it in memory. Skip this while this node may be
      // creating the database, because its initial data must be written before it is loaded.
      // `maker` is the id of the creating node, or '' if the creation was aborted. An aborted
      // creation may still be running on this node.
      const mayBeMine = record.maker === node.incarnation || record.maker === '';
      if (record.settings.protocol === 'chain' && !mayBeMine) node.keepAwake(record.id, group);
      // A database has no name while it is being created. Creation includes an integrity check,
      // which the configured limits might interrupt, so use the default limits until it is done.
      // Apply all other settings at once, because a forwarded write can arrive before this node
      // learns that the creation is done.
      const { maxBytes, statementTimeoutMs } =
        record.name === null ? DEFAULT_SETTINGS : record.settings;
      node.limit(record.id, { ...record.settings, maxBytes, statementTimeoutMs });
    }
    this.#nameAll(node, databases);
    const ids = new Set(databases.map(({ id }) => id));
    const here = new Set(this.#byId.keys());
    // Remove the databases that the catalog no longer lists. Include those found only on disk, in
    // case the node crashed while it was removing one.
    if (isCurrent && !this.#isCurrent) for (const id of node.stored) here.add(id);
    this.#isCurrent = isCurrent;
    for (const id of here) {
      if (ids.has(id) || id > newestId || id === 0) continue;
      this.#byId.get(id)?.group.leave(dropped());
      this.#byId.delete(id);
      node.remove(id);
    }
  }

  /** All fully created databases. */
  get all(): readonly Followed[] {
    return [...this.#byId.values()].filter(({ record }) => record.name !== null);
  }

  /**
   * Whether `node` is still waiting to become a member of any Raft-replicated database. Databases
   * whose creation was aborted (`maker` is '') are ignored.
   *
   * While this is true, `node` must not let other nodes leave the cluster. It cannot tell yet
   * whether that database needs their data or their votes.
   */
  isJoining(node: DatabaseNode): boolean {
    return [...this.#byId.values()].some(({ record: { id, maker, settings } }) => {
      return maker !== '' && settings.protocol !== 'chain' && node.isJoining(id);
    });
  }

  /** Makes all databases reject requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.main.leave(reason);
    for (const { gate } of this.#names.values()) gate.leave(reason);
    for (const { group } of this.#byId.values()) group.leave(reason);
  }

  #add(node: DatabaseNode, { id, name, founders }: DatabaseRecord): DatabaseGate {
    const gate = new DatabaseGate(this.#clock);
    node.add({ group: id, founders, staysAwake: name === MAIN }, gate);
    return gate;
  }

  #nameAll(node: DatabaseNode, databases: readonly DatabaseRecord[]): void {
    const names = new Map<string, Named>();
    const replaced = new Set(databases.map(({ replaces }) => replaces));
    for (const { id, name } of databases) {
      const group = this.#byId.get(id)?.group;
      if (name === null || group === undefined) continue;
      const before = this.#names.get(name);
      const gate = name === MAIN ? this.main : (before?.gate ?? new DatabaseGate(this.#clock));
      if (before?.id !== id) {
        if (name === MAIN) node.keepAwake(id, group);
        group.whenReady(() => {
          gate.enter(group);
        });
      }
      gate.isMoving = replaced.has(id);
      names.set(name, { id, gate });
    }
    const kept = new Set([...names.values()].map(({ gate }) => gate));
    for (const { gate } of this.#names.values()) if (!kept.has(gate)) gate.leave(dropped());
    this.#names = names;
  }
}

function dropped(): QuorliteError {
  return new QuorliteError('unknown-database', 'the database was dropped');
}
