import type { Clock } from '../../base/pure/clock.ts';
import { messageOf, type QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { isOperational, isTransient, markHandled } from '../../base/system/failures.ts';
import type { Alarm, Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import type { Target } from '../../database/requests/database-router.ts';
import type { GroupAccess } from '../../database/requests/group-database.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { RELEASE_FORMAT } from '../../database/state/entry.ts';
import type { Layout } from '../../replication/chain/layout.ts';
import { FEW_VOTERS } from '../../replication/host/membership/few-voters.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { catalogOf } from '../catalog/contents.ts';
import { MAIN } from '../catalog/names.ts';
import { pinnedRowOf } from '../catalog/pinned-rows.ts';
import { mayHave, servesAlone } from '../catalog/placement/placement.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { SortedMap } from '../catalog/sorted-map.ts';
import type { CatalogTable } from '../catalog/table.ts';
import type { DatabaseNode } from '../local/database-node.ts';
import { chainsOf, saveLayouts } from './chains.ts';
import { followHistory } from './history-keeping.ts';
import { Remotes } from './remotes.ts';

/** Timeout of one attempt to catch up at startup. */
const START_MS = 5000;
const START_PAUSES = { pauseMs: 500, pauseMsMax: 500 };

/** The pauses after failures to read the catalog, or to save it to disk. */
const PAUSES = { pauseMs: 500, pauseMsMax: 30_000 };

/** What the agent works with. */
export interface AgentParts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Stops when the node does, and with it all background work of the member. */
  readonly scope: Scope;
  readonly node: DatabaseNode;
  readonly table: CatalogTable;
}

/** What the agent tells its owner. */
export interface AgentEvents {
  /** Gets who may do what, before any database is usable. Returns whether that has changed. */
  onUsers(catalog: Catalog): boolean;
  /** Called when this node matches a new catalog, with the names that no database has any more. */
  onMatched(lost: readonly string[]): void;
}

/** A database that has a name. */
export interface Named extends Target {
  readonly record: DatabaseRecord;
}

/** Makes this node match the catalog, after each change and again after each failure. */
export class Agent {
  /** The newest catalog that this node matches. */
  catalog: Catalog = catalogOf({});
  /** `catalog` has each change up to this index of its log. */
  index = 0;
  /** Whether this process has matched any catalog yet. */
  hasMatched = false;
  /** The databases on this node, sorted by name. */
  named: SortedMap<string, Named> = new SortedMap();
  /** Whether `catalog` was up to date at some time since the node started. */
  isCurrent = false;
  /** Whether the users are loaded. Until then, requests cannot be authorized and are rejected. */
  knowsUsers = false;
  /** The tokens of the operations for which this process is making a copy. */
  readonly staging: Set<string> = new Set();
  /** The groups of which this node has a copy, although their placement does not name it. */
  readonly surplus: Set<GroupId> = new Set();
  readonly #remotes: Remotes;
  /** The groups that must be matched again, although their rows are the same. */
  readonly #unmatched = new Set<GroupId>();
  readonly #parts: AgentParts;
  readonly #events: AgentEvents;
  /** Whether this node started with a usable catalog. False if it is new or lost the catalog. */
  readonly #hadCatalog: boolean;
  /** The records that `named` and the node's groups reflect. */
  #matched: Catalog['databases'] = new SortedMap();
  /** The groups that an operation is about to replace, rename or drop. */
  #moving: ReadonlySet<GroupId> = new Set();
  #hasCaughtUp = false;
  /** Whether the catalog on disk lacks something that the node needs to start without its peers. */
  #isUnsaved = false;
  readonly #pauses = new RetryPauses(PAUSES);
  readonly #retry: Alarm;
  readonly #reads = new Serial();
  /** The queued catalog read, or null. All callers that arrive before it starts share it. */
  #next: Promise<void> | null = null;
  readonly #waiting = new Set<() => void>();

  constructor(parts: AgentParts, events: AgentEvents) {
    this.#parts = parts;
    this.#events = events;
    this.#retry = parts.scope.alarm(() => this.#refreshLater());
    this.#remotes = new Remotes(parts, this);
    this.#hadCatalog = parts.table.index > 0 || parts.node.hadEmptyCatalog;
  }

  /** Follows the catalog from now on. */
  start(catalog: Pick<ReplicatedDatabase, 'whenNewer'>): void {
    const { scope } = this.#parts;
    const follow = (): void => {
      // After shutdown `whenNewer` fires immediately, so stop here to avoid an endless loop.
      if (scope.isStopped) return;
      catalog.whenNewer(follow);
      this.#refreshLater();
    };
    follow();
    // A node that has just joined the cluster accepts no clients until it has caught up.
    scope.spawn(scope.insist(START_PAUSES, isOperational, () => this.catchUp(START_MS)));
  }

  /** Stops the member's scope, and makes all databases reject requests with `reason`. */
  stop(reason: QuorliteError): void {
    this.#parts.scope.stop(reason);
    for (const held of this.#parts.node.held.values()) held.leave(reason);
    for (const look of this.#waiting) look();
  }

  get isStopped(): boolean {
    return this.#parts.scope.isStopped;
  }

  /** Returns the way on which this node reaches a group, or undefined if it knows none. */
  accessTo(id: GroupId): GroupAccess | undefined {
    const { node } = this.#parts;
    const placement = this.catalog.databases.get(id)?.placement ?? null;
    const isOwn = placement === null || servesAlone(placement, node.incarnation);
    return (isOwn ? node.held.get(id) : undefined) ?? this.#remotes.get(id);
  }

  /** Deletes this node's copy of a group that has moved away. */
  vacate(id: GroupId): void {
    this.surplus.delete(id);
    this.#parts.node.vacate(id, () => {
      this.#unmatched.add(id);
      this.#refreshLater();
    });
  }

  /** Resolves when this node matches all changes that were committed before the call. */
  async catchUp(timeoutMs: number): Promise<void> {
    await this.#parts.table.caughtUp(timeoutMs);
    this.#hasCaughtUp = true;
    await this.#refresh();
  }

  /** Catches up after a committed change, which has succeeded even if this node cannot see it. */
  async tryCatchUp(timeoutMs: number): Promise<void> {
    await this.catchUp(timeoutMs).catch(this.#parts.scope.tolerate(isTransient));
  }

  /**
   * Resolves with true when `catalog` meets a condition, which is checked after each change of it.
   * Resolves with false if the node stops first, or at `limit`: a timeout in ms, or a signal.
   * A wait that needs both gives the signal after the timeout.
   */
  until(
    holds: (catalog: Catalog) => boolean,
    limit: number | AbortSignal,
    signal: AbortSignal | null = typeof limit === 'number' ? null : limit,
  ): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer?.cancel();
        signal?.removeEventListener('abort', end);
        this.#waiting.delete(look);
        resolve(holds(this.catalog));
      };
      const look = (): void => {
        if (this.isStopped || signal?.aborted === true || holds(this.catalog)) end();
      };
      const timer = typeof limit === 'number' ? this.#parts.scope.after(limit, end) : null;
      signal?.addEventListener('abort', end);
      this.#waiting.add(look);
      look();
    });
  }

  #refreshLater(): void {
    // `#refresh` has logged the failure, and has planned the next attempt.
    markHandled(this.#refresh());
  }

  /** Reads the local catalog and matches it. One read runs at a time. */
  #refresh(): Promise<void> {
    this.#next ??= this.#reads.run(() => {
      this.#next = null;
      const reading = this.#read();
      reading.catch((error: unknown) => this.#onFailed(error));
      return reading;
    });
    return this.#next;
  }

  #onFailed(error: unknown): void {
    const { scope, logger } = this.#parts;
    if (scope.isStopped) return;
    scope.expect(error, isOperational);
    const reason = messageOf(error);
    const message = `The node cannot reload the databases and users: ${reason}`;
    problemsOf(logger).raise({ kind: 'catalog-unread', message, fields: { reason } });
    this.#tryAgain();
  }

  #tryAgain(): void {
    this.#retry.reset(this.#pauses.next());
  }

  async #read(): Promise<void> {
    const { node, table, scope } = this.#parts;
    scope.signal.throwIfAborted();
    const [isCurrent, { index }] = [this.#hasCaughtUp, table];
    const catalog = await table.read();
    const wasMember = (): boolean =>
      this.#hadCatalog && catalog.databases.keys().some((id) => node.had(id));
    this.knowsUsers ||= isCurrent || wasMember();
    // A node that restarts while its peers are down relies on the catalog on its disk. If that were
    // outdated, a removed user could log in.
    const hasNewUsers = this.knowsUsers && this.#events.onUsers(catalog);
    // Or a client could write to `main`, which a restore has yet to fill.
    const hasNewPlan = catalog.planned.size > this.catalog.planned.size;
    this.#isUnsaved ||= hasNewUsers || hasNewPlan || catalog.format !== this.catalog.format;
    if (this.#isUnsaved) this.#isUnsaved = !(await table.persist());
    scope.signal.throwIfAborted();
    if (this.#isUnsaved) this.#tryAgain();
    else this.#pauses.reset();
    node.host.chains.follow({ records: chainsOf(catalog), index, save: this.#saveLayouts });
    this.index = index;
    this.hasMatched = true;
    this.#events.onMatched(this.#match(catalog, isCurrent));
    problemsOf(this.#parts.logger).clear({ kind: 'catalog-unread' });
    for (const look of this.#waiting) look();
  }

  /** Returns the names that are gone. */
  #match(catalog: Catalog, isCurrent: boolean): string[] {
    const { node } = this.#parts;
    // A node that is alone may use all that its release offers, without a note in the catalog.
    const isAlone = node.members.length === 1 && node.members[0]?.incarnation === node.incarnation;
    node.host.requireFormat(isAlone ? RELEASE_FORMAT : catalog.format);
    node.clock.published = Object.entries(catalog.clocks).flatMap(([incarnation, readings]) =>
      incarnation === node.incarnation ? [] : readings,
    );
    followHistory(node, catalog);
    node.opened.snapshots.predecessorOf = (id) => databases.get(id)?.replaces ?? null;
    node.host.limitVoters(catalog.teams.size > 0 ? FEW_VOTERS : Infinity);
    node.history.sweepSoon(catalog.retired.changedSince(this.catalog.retired));
    const { databases, newestId } = catalog;
    const moving = movingIn(catalog);
    const ids = new Set([
      ...databases.changedSince(this.#matched),
      ...moving.symmetricDifference(this.#moving),
      ...this.#unmatched,
      // Groups that are only on disk remain from a crash during their removal.
      ...(isCurrent && !this.isCurrent ? [...databases.keys(), ...node.opened.groupsStored()] : []),
    ]);
    this.#unmatched.clear();
    this.catalog = catalog;
    const names = new Map<string, Named | undefined>();
    for (const id of ids) {
      const name = this.#matched.get(id)?.name ?? null;
      if (name !== null) names.set(name, undefined);
    }
    for (const id of ids) {
      const record = databases.get(id);
      this.surplus.delete(id);
      this.#remotes.follow(id, record);
      if (record === undefined) continue;
      if (this.#isHosted(record, isCurrent)) this.#hold(record, catalog);
      const held = this.accessTo(id);
      if (held !== undefined && record.name !== null)
        names.set(record.name, { held, record, epoch: record.named, isMoving: moving.has(id) });
    }
    [this.named, this.isCurrent] = [this.named.with(names), isCurrent];
    const earlier = this.#matched;
    [this.#matched, this.#moving] = [databases, moving];
    for (const id of ids) {
      const isKept = databases.has(id) || id > newestId || id === CLUSTER_GROUP;
      if (isKept || !(isCurrent || node.held.has(id)) || node.isVacating(id)) continue;
      const record = catalog.retired.get(id) ?? earlier.get(id);
      node.remove(id, record === undefined ? null : pinnedRowOf(record));
    }
    return [...names.keys()].filter((name) => !this.named.has(name));
  }

  /** Whether this node runs its part of a group. */
  #isHosted({ id, placement }: DatabaseRecord, isCurrent: boolean): boolean {
    const { node } = this.#parts;
    if (node.isVacating(id)) return false;
    if (node.held.has(id)) return true;
    // An outdated catalog may list a database that was dropped, so it adds no new one.
    if (placement === null) return isCurrent || node.had(id);
    return node.hasFilesOf(id) || (isCurrent && mayHave(placement).includes(node.incarnation));
  }

  #hold(
    { id, name, founders, maker, settings, header, placement }: DatabaseRecord,
    { operations }: Catalog,
  ): void {
    const { node } = this.#parts;
    const team = placement && (placement.goal ?? placement.nodes);
    if (placement !== null && !mayHave(placement).includes(node.incarnation)) this.surplus.add(id);
    // The limits could interrupt the check of a new database. It gets them before its name.
    const { maxBytes, statementTimeoutMs } = name === null ? DEFAULT_SETTINGS : settings;
    const awaitsCopy = operations.some(({ made, token }) => made === id && this.staging.has(token));
    if (node.held.has(id)) node.host.groups.place(id, team);
    else node.add({ group: id, founders, staysAwake: name === MAIN, awaitsCopy, team });
    node.configure(id, { ...settings, maxBytes, statementTimeoutMs }, header.writer !== undefined);
    node.rules.configure(id, name, settings);
    // The node that makes a database must write its first data before it loads the group.
    const isChain = settings.protocol === 'chain' && maker !== node.incarnation;
    if (name === MAIN || isChain) node.keepAwake(id);
  }

  readonly #saveLayouts = (layouts: ReadonlyMap<GroupId, Layout>, done: () => void): void => {
    const saved = saveLayouts(this.#parts.table, layouts).then(() => this.#refresh());
    saved.then(done, (error: unknown) => {
      const fields = { reason: messageOf(error) };
      if (!this.isStopped)
        this.#parts.logger.warn?.('Cannot save the member list of a replication chain', fields);
      done();
    });
  };
}

function movingIn({ unsettled, operations }: Catalog): Set<GroupId> {
  const ids = [
    ...unsettled.values().map(({ replaces }) => replaces),
    ...operations.map(({ old }) => old),
  ];
  return new Set(ids.filter((id) => id !== null));
}
