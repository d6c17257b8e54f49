import type { Clock } from '../base/clock.ts';
import { QuorliteError } from '../base/errors.ts';
import type { GroupId } from '../base/ids.ts';
import { DEFAULT_SETTINGS } from '../command/database-settings.ts';
import { DatabaseGate } from '../db/database-gate.ts';
import type { DatabaseNode } from '../db/open.ts';
import { MAIN } from './names.ts';
import type { DatabaseRecord, Records } from './records.ts';

/** A database of the catalog on this node. */
export interface Followed {
  readonly record: DatabaseRecord;
  /** That of its group. */
  readonly group: DatabaseGate;
}

/** A name, and what clients have who asked for it. */
interface Named {
  readonly id: GroupId;
  /** It stays the same when another database takes the place of this one. */
  readonly gate: DatabaseGate;
}

/** What this node does about the records of the catalog: takes part in groups, and gives names. */
export class FollowedDatabases {
  readonly main: DatabaseGate;
  readonly #clock: Clock;
  readonly #byId = new Map<GroupId, Followed>();
  #names: ReadonlyMap<string, Named> = new Map();
  /** It has followed records as they were after its start. */
  #isCurrent = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.main = new DatabaseGate(clock);
  }

  /** The names that there are, in order. */
  get names(): readonly string[] {
    return [...this.#names.keys()];
  }

  /** The database of a name; undefined: there is none. */
  named(name: string): (Named & Followed) | undefined {
    const named = this.#names.get(name);
    const followed = named === undefined ? undefined : this.#byId.get(named.id);
    return named === undefined || followed === undefined ? undefined : { ...named, ...followed };
  }

  get(id: GroupId): Followed | undefined {
    return this.#byId.get(id);
  }

  /** Those that are being made. */
  get unfinished(): readonly DatabaseRecord[] {
    return [...this.#byId.values()].map(({ record }) => record).filter(({ name }) => name === null);
  }

  /**
   * Takes part in what is new, gives names, and removes what is gone. Old records may have
   * databases that all others have removed: only with `isCurrent` this node takes part in what it
   * does not have, or it would found them again.
   */
  follow(node: DatabaseNode, { databases, newestId }: Records, isCurrent: boolean): void {
    for (const record of databases) {
      if (!isCurrent && !this.#byId.has(record.id) && !node.had(record.id)) continue;
      const group = this.#byId.get(record.id)?.group ?? this.#add(node, record);
      this.#byId.set(record.id, { record, group });
      // A chain does not sleep. The node that makes one from a copy opens it after that.
      // When others have given it up, it has no maker, but this node may still be copying.
      const mayBeMine = record.maker === node.incarnation || record.maker === '';
      if (record.settings.protocol === 'chain' && !mayBeMine) node.keepAwake(record.id, group);
      // Until it has its name, it is read and checked as a whole.
      node.limit(record.id, record.name === null ? DEFAULT_SETTINGS : record.settings);
    }
    this.#nameAll(node, databases);
    const ids = new Set(databases.map(({ id }) => id));
    const here = new Set(this.#byId.keys());
    // The process before may have died while it removed a group.
    if (isCurrent && !this.#isCurrent) for (const id of node.stored) here.add(id);
    this.#isCurrent = isCurrent;
    for (const id of here) {
      if (ids.has(id) || id > newestId || id === 0) continue;
      this.#byId.get(id)?.group.leave(dropped());
      this.#byId.delete(id);
      node.remove(id);
    }
  }

  /** Those that have a name. */
  get all(): readonly Followed[] {
    return [...this.#byId.values()].filter(({ record }) => record.name !== null);
  }

  /** The node has stopped. */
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
