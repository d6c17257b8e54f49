import { isDeepStrictEqual } from 'node:util';

import type { Caller } from '../../base/pure/caller.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Commit, DroppedDatabase, Restored } from '../../base/pure/history.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { PageOptions } from '../../base/pure/name-page.ts';
import { DatabaseGate, lostName } from '../../database/requests/database-gate.ts';
import type { Database } from '../../database/requests/database.ts';
import { noData } from '../../database/requests/no-data.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { NodeReport } from '../../database/requests/report.ts';
import type { DatabaseStatus } from '../../database/requests/request.ts';
import {
  checkSettings,
  type DatabaseSettings,
  limitsOf,
  mergeSettings,
  NEW_SETTINGS,
} from '../../sqlite/request/database-settings.ts';
import { withStamps } from '../../sqlite/request/sink-settings.ts';
import { storeForeignKeys } from '../catalog/ask.ts';
import { checkName, keepMain, MAIN } from '../catalog/names.ts';
import { type Catalog, type DatabaseRecord, recordOf, settingsOf } from '../catalog/records.ts';
import { CatalogTable } from '../catalog/table.ts';
import { configure, saveSinkPosition } from '../catalog/transitions.ts';
import { checkVolumeSettings } from '../catalog/volume-rules.ts';
import { Agent, type Named } from '../control/agent.ts';
import { checkMinimum, checkNames } from '../control/chains.ts';
import { publishReadings } from '../control/clock-publisher.ts';
import { Operations } from '../control/operations.ts';
import type { Parts } from '../control/parts.ts';
import { Reconciler } from '../control/reconciler.ts';
import { checkCopies, copiesOfNew, preparePlacement } from '../control/sites.ts';
import { TimeTravel } from '../history/time-travel.ts';
import { Undos } from '../history/undos.ts';
import type { DatabaseNode } from '../local/database-node.ts';
import { INDEX_GAP } from '../local/log-indexes.ts';
import type {
  CommitsRequest,
  DatabaseInfo,
  DatabasePage,
  DatabaseRegistry,
  LoadOptions,
  PastRequest,
  RestoreRequest,
  SinkPosition,
  Where,
} from '../local/registry.ts';
import { Placements } from '../placement/commands.ts';
import { Mover } from '../placement/mover.ts';
import { CatalogUsers } from '../users/catalog-users.ts';
import type { Users } from '../users/users.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { copying } from './copying.ts';
import { createDatabase } from './create.ts';
import { DatabaseTokens, type RecordNames } from './database-tokens.ts';
import { dropDatabase, dropPlanned, eraseDropped } from './drops.ts';
import { describe, describeForSinks, describeNamed, pageIn, withWindows } from './listing.ts';
import { Load } from './loads.ts';
import { loadRecovery, noteRecovery } from './recovery.ts';
import { renameDatabase } from './rename.ts';
import { Upkeep } from './upkeep.ts';

/** Timeout for catching up with the leader, for example to look up an unknown database. */
const FIND_MS = 5000;

/** Interval between checks whether `main` is usable, while `holdUntil` delays it. */
const HOLD_MS = 5;

type Ports = Pick<Parts, 'clock' | 'random' | 'logger'>;

/** The parts of a node that is a member of a cluster. */
interface Member extends Parts {
  readonly reconciler: Reconciler;
  readonly operations: Operations;
  readonly upkeep: Upkeep;
  readonly mover: Mover;
  readonly past: TimeTravel;
  readonly undos: Undos;
}

/** The databases of a cluster, as the clients of one node use and manage them. */
export class NodeDatabases implements DatabaseRegistry {
  readonly users: CatalogUsers;
  readonly main: Database;
  readonly tokens: DatabaseTokens;
  readonly placement: Placements;
  readonly #ports: Ports;
  readonly #names: RecordNames;
  readonly #gates = new Map<string, Database>();
  #member: Member | null = null;
  #refusal = new QuorliteError('not-ready', 'store not ready: this node is still starting');
  #outside: (() => DatabaseStatus) | null = null;
  /** Called when `main` has become usable. Null afterwards. */
  #onUsable: (() => void) | null = () => {};
  #isUsable: (status: DatabaseStatus) => boolean = () => true;
  /** The errors of `hold`. */
  readonly #holds = new Set<QuorliteError>();

  constructor({ users, ...ports }: Ports & { readonly users: Users }) {
    this.#ports = ports;
    this.users = new CatalogUsers(users, ports.random, () => {
      const { table, agent } = this.#entered;
      return { table, catchUp: (timeoutMs) => agent.catchUp(timeoutMs) };
    });
    this.#names = {
      clock: ports.clock,
      target: (name) => this.#target(name),
      lookUp: (name) => this.#lookUp(name),
      outside: () => {
        if (this.#outside === null) throw this.#refusal;
        return this.#outside();
      },
    };
    this.main = this.#gateOf(MAIN);
    this.tokens = new DatabaseTokens(this.#names, users, () => this.#entered);
    this.placement = new Placements(() => this.#entered);
  }

  /** Marks the node as started. Calls `onUsable` when `main` accepts requests. */
  wait(status: () => DatabaseStatus, onUsable: () => void): void {
    const text = 'store not ready: this node is not part of a cluster yet';
    this.#refusal = new QuorliteError('not-ready', text);
    this.#outside = status;
    this.#onUsable = onUsable;
  }

  /** Delays the first use of `main` until `isUsable` accepts its status. */
  holdUntil(isUsable: (status: DatabaseStatus) => boolean): void {
    this.#isUsable = isUsable;
  }

  /** Refuses all requests of clients, until the returned function is called. */
  hold(reason: string): () => void {
    const refusal = new QuorliteError('not-ready', `store not ready: ${reason}`);
    this.#holds.add(refusal);
    return () => void this.#holds.delete(refusal);
  }

  /** The time of the cluster; null until this node is a member. */
  get clock(): DatabaseNode['clock'] | null {
    return this.#member?.node.clock ?? null;
  }

  /** The earlier states on this node; null until it is a member. */
  get history(): DatabaseNode['history'] | null {
    return this.#member?.node.history ?? null;
  }

  /** Starts following the catalog. Called once the node is a cluster member. */
  enter(node: DatabaseNode, catalog: ReplicatedDatabase): ClusterParts {
    const isOld = /^0\.[12]\./.test(node.opened.storage.directory.createdBy);
    const table = new CatalogTable(catalog, this.#ports.random, isOld ? {} : NEW_SETTINGS);
    const ports = { ...this.#ports, clock: node.clock };
    const agent = new Agent(
      { ...ports, node, table },
      {
        onUsers: (documents) => this.users.follow(documents),
        onMatched: (lost) => this.#onMatched(lost),
      },
    );
    const parts = { ...ports, node, table, agent };
    const reconciler = new Reconciler(parts);
    const upkeep = new Upkeep(parts, (name) => this.#gateOf(name));
    const operations = new Operations(parts, reconciler);
    const undos = new Undos(parts);
    const past = new TimeTravel({ ...parts, operations, undos });
    const mover = new Mover(parts);
    this.#member = { ...parts, reconciler, upkeep, mover, operations, past, undos };
    node.host.groups.knowsGroupsOf = (id) => reconciler.knowsGroupsOf(id);
    const recovery = loadRecovery(node.opened.disk, node.opened.storage.directory.path);
    if (recovery !== null)
      void noteRecovery(this.#member, recovery).then(this.hold('the recovery has not ended yet'));
    publishReadings(parts);
    agent.start(catalog);
    return { ...parts, operations, undos, reconciler, catalog };
  }

  /** Stops background work and rejects all further requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.#refusal = reason;
    this.#member?.reconciler.stop();
    this.#member?.upkeep.stop();
    this.#member?.mover.stop();
    this.#member?.agent.stop(reason);
  }

  async find(name: string): Promise<Database> {
    if (name === MAIN) return this.main;
    if (this.#names.target(name) === undefined) {
      // Another node may have just created the database.
      await this.#entered.agent.catchUp(FIND_MS);
      this.#entered.operations.get(name);
    }
    return this.#gateOf(name);
  }

  known(): readonly DatabaseInfo[] {
    return this.knownPage({}).databases;
  }

  knownAs(name: string): DatabaseInfo | undefined {
    return describeNamed(this.#member, name);
  }

  knownForSinks(): readonly DatabaseInfo[] {
    return describeForSinks(this.#member);
  }

  knownPage(options: PageOptions, where?: Where): DatabasePage {
    return pageIn(this.#member, options, where ?? null);
  }

  async list(timeoutMs: number): Promise<readonly DatabaseInfo[]> {
    return (await this.listPage({}, timeoutMs)).databases;
  }

  async listPage(options: PageOptions, timeoutMs: number): Promise<DatabasePage> {
    await this.#entered.agent.catchUp(timeoutMs);
    return withWindows(this.knownPage(options), this.#entered.past);
  }

  async dropped(
    isWanted: (name: string) => boolean = () => true,
  ): Promise<readonly DroppedDatabase[]> {
    return await this.#entered.undos.dropped(isWanted);
  }

  async erase(name: string, timeoutMs: number): Promise<void> {
    await eraseDropped(this.#entered, name, timeoutMs);
  }

  async commits(
    name: string,
    request: CommitsRequest,
    caller?: Caller,
  ): Promise<readonly Commit[]> {
    return await this.#entered.past.commits(name, request, caller);
  }

  async restore(name: string, request: RestoreRequest): Promise<Restored> {
    const restored = await this.#entered.past.restore(name, request);
    await this.renewCodes(name);
    return restored;
  }

  /** Does at once what upkeep would do within seconds; see `CodeRenewal`. */
  async renewCodes(name: string): Promise<void> {
    await this.#member?.upkeep.codes.renew(name);
  }

  async lacking(timeoutMs: number): Promise<number> {
    const { agent, node, clock } = this.#entered;
    const deadline = clock.now() + timeoutMs;
    await agent.catchUp(timeoutMs);
    const isNamed = (id: GroupId): boolean =>
      (agent.catalog.databases.get(id)?.name ?? null) !== null;
    return node.lacking(isNamed, deadline);
  }

  report(): NodeReport | null {
    if (this.#member?.agent.isStopped !== false) return null;
    const { agent, node } = this.#member;
    return node.report((id) => agent.catalog.databases.get(id)?.name ?? null);
  }

  async create(name: string, timeoutMs: number, given: unknown = {}): Promise<DatabaseInfo> {
    const { foreignKeys, ...settings } = checkSettings(given);
    const { members } = this.#entered.node;
    checkNames(settings.chain ?? {}, members, null);
    checkMinimum(settings.chain ?? {}, members);
    checkName(name);
    const all = { ...NEW_SETTINGS, ...copiesOfNew(this.#entered.node, settings), ...settings };
    checkCopies(name, settingsOf(all), null);
    const created = await createDatabase(this.#entered, name, {
      like: null,
      settings: all,
      timeoutMs,
    });
    await this.#storeKeys(name, foreignKeys, timeoutMs);
    return this.#describe(name, created);
  }

  async configure(name: string, change: unknown, timeoutMs: number): Promise<DatabaseInfo> {
    const { foreignKeys, ...settings } = checkSettings(change);
    const configured = await this.#configure(name, settings, timeoutMs);
    await this.#storeKeys(name, foreignKeys, timeoutMs);
    return configured;
  }

  async #storeKeys(name: string, isOn: boolean | undefined, timeoutMs: number): Promise<void> {
    try {
      await storeForeignKeys(this.#gateOf(name), isOn, timeoutMs);
    } catch (cause) {
      const text = `The rest is done, but foreignKeys may not be set (${messageOf(cause)})`;
      throw new QuorliteError('unknown-outcome', `${text}. Set it again`, { cause });
    }
  }

  async #configure(
    name: string,
    { protocol, ...patch }: Partial<DatabaseSettings>,
    timeoutMs: number,
  ): Promise<DatabaseInfo> {
    const { agent, node, table, operations } = this.#entered;
    for (;;) {
      await agent.catchUp(timeoutMs);
      const { record } = operations.get(name);
      const after = settingsOf(mergeSettings(JSON.parse(record.stored), patch));
      checkNames(patch.chain ?? {}, node.members, agent.catalog.layouts.get(record.id) ?? null);
      if (patch.chain !== undefined) checkMinimum(after.chain, node.members);
      checkCopies(name, { ...after, protocol: protocol ?? after.protocol }, record);
      checkVolumeSettings(record, { ...after, protocol: protocol ?? after.protocol });
      if (after.copies > 0) await preparePlacement(this.#entered);
      if (protocol !== undefined && protocol !== record.settings.protocol)
        return this.#convert(name, { ...patch, protocol });
      const isInHeader = !isDeepStrictEqual(limitsOf(after), record.header.limits);
      if (isInHeader) await operations.upgrade();
      const stamp = String(Math.floor(this.#ports.clock.calendar()));
      const sinks = patch.sinks && withStamps(patch.sinks, record.settings.sinks, stamp);
      const change = configure(record, { ...patch, sinks }, isInHeader);
      const [row] = (await table.change(change, timeoutMs)).rows;
      if (row === undefined) continue;
      const changed = recordOf(row, agent.catalog.isUpgraded);
      await agent.catchUp(timeoutMs).catch(() => {});
      // An earlier request for the same limits may still wait for its header.
      const isAsked = Object.keys(patch).some(
        (key) => key === 'sinks' || key in record.header.limits,
      );
      if (isAsked) await this.#whenInForce(changed, timeoutMs);
      return this.#describe(name, changed);
    }
  }

  async saveSinkPosition(position: SinkPosition, timeoutMs: number): Promise<boolean> {
    const { table, agent } = this.#entered;
    const { rowsAffected } = await table.change(saveSinkPosition(position), timeoutMs);
    await agent.catchUp(timeoutMs);
    return rowsAffected > 0;
  }

  async rename(name: string, to: string, _timeoutMs: number): Promise<void> {
    checkName(to);
    keepMain(name, 'rename');
    await renameDatabase(this.#withData.operations, name, to);
  }

  async drop(name: string, timeoutMs: number, force = false): Promise<readonly string[]> {
    if (await dropPlanned(this.#entered, name, timeoutMs)) return [];
    keepMain(name, 'drop');
    return dropDatabase(this.#withData, name, force);
  }

  async fork(
    name: string,
    to: string,
    { at, caller }: PastRequest = { at: null },
  ): Promise<DatabaseInfo> {
    if (at !== null) {
      const made = await this.#entered.past.fork(name, { to, at }, caller);
      await this.renewCodes(to);
      return this.#describe(to, made);
    }
    checkName(to);
    const { operations } = this.#withData;
    await operations.settle([name, to], FIND_MS);
    const source = operations.get(name);
    const { id: like, settings } = source.record;
    operations.keepFree(to);
    const { write, isEmpty } = await copying(this.#entered, source, 0);
    const { protocol, copies } = settings;
    if (isEmpty) {
      const empty = {
        like,
        settings: { protocol, ...(copies > 0 && { copies }) },
        timeoutMs: FIND_MS,
      };
      return this.#describe(to, await createDatabase(this.#entered, to, empty));
    }
    this.#entered.node.checkMayFound(settings.protocol === 'chain');
    const copy = { like, patch: {}, write };
    const request = { kind: 'fork', old: null, name: to, isForced: false, copy } as const;
    return this.#describe(to, await operations.run([], false, () => request));
  }

  async load(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    options: LoadOptions = {},
  ): ReturnType<DatabaseRegistry['load']> {
    checkName(name);
    using load = new Load(this.#withData, name, options);
    await load.receive(pieces).catch(asFailure);
    const { made, warnings } = await load.replace().catch(asFailure);
    return { ...this.#describe(name, made), ...(warnings.length === 0 ? {} : { warnings }) };
  }

  async add(
    ...[name, pieces, options]: Parameters<DatabaseRegistry['add']>
  ): ReturnType<DatabaseRegistry['add']> {
    using load = new Load(this.#entered, name, options);
    if (!(await load.receive(pieces).catch(asFailure)))
      return { script: null, warnings: (await load.replace().catch(asFailure)).warnings };
    const script = await load.add(this.#gateOf(name), options.timeoutMs);
    return { script, warnings: 'warnings' in script ? script.warnings : [] };
  }

  /** A group cannot switch between Raft and chain replication, so a copy replaces it. */
  async #convert(name: string, patch: Partial<DatabaseSettings>): Promise<DatabaseInfo> {
    const { node, operations } = this.#withData;
    node.checkMayFound(patch.protocol === 'chain');
    const made = await operations.run([name], false, async () => {
      const named = operations.get(name);
      const copy = {
        like: named.record.id,
        patch,
        write: (await copying(this.#entered, named, INDEX_GAP)).write,
      };
      return { kind: 'convert', old: named.record, name, isForced: false, copy };
    });
    return this.#describe(name, made);
  }

  /** Waits until the leader of a database has the settings in `record`. */
  async #whenInForce({ id, header }: DatabaseRecord, timeoutMs: number): Promise<void> {
    const isInForce = ({ databases, newestId }: Catalog): boolean =>
      id <= newestId && (databases.get(id)?.applied ?? Infinity) >= header.revision;
    if (await this.#member?.agent.until(isInForce, timeoutMs)) return;
    const text = 'The settings are saved, and take effect when the database can write again';
    throw new QuorliteError('unknown-outcome', text);
  }

  #describe(name: string, record: DatabaseRecord | null): DatabaseInfo {
    return describe(this.#member, name, record ?? this.#entered.operations.get(name).record);
  }

  #gateOf(name: string): Database {
    const gate = this.#gates.get(name) ?? new DatabaseGate(name, this.#names);
    if (name === MAIN || this.#member?.agent.named.has(name) === true) this.#gates.set(name, gate);
    return gate;
  }

  #target(name: string): Named | undefined {
    if (this.#member === null || this.#holds.size > 0) return undefined;
    const { named, catalog } = this.#member.agent;
    const isHeld = (name === MAIN && this.#onUsable !== null) || catalog.planned.has(name);
    return isHeld ? undefined : named.get(name);
  }

  async #lookUp(name: string): Promise<Named> {
    const { agent, operations } = this.#entered;
    if (name === MAIN && this.#onUsable !== null) throw this.#refusal;
    await agent.catchUp(FIND_MS);
    operations.checkNotPlanned(name);
    const named = agent.named.get(name);
    if (named !== undefined) return named;
    throw lostName(name);
  }

  #onMatched(lost: readonly string[]): void {
    if (this.#member === null) return;
    const { agent, node, reconciler, mover, clock } = this.#member;
    for (const name of lost) if (name !== MAIN) this.#gates.delete(name);
    reconciler.look();
    mover.look();
    const open = (): void => {
      const held = node.held.get(agent.named.get(MAIN)?.record.id ?? -1);
      if (this.#onUsable === null || held === undefined || agent.isStopped) return;
      if (!held.isReady) held.whenReady(open);
      else if (this.#holds.size > 0 || !this.#isUsable(held.status())) clock.after(HOLD_MS, open);
      else {
        const onUsable = this.#onUsable;
        this.#onUsable = null;
        onUsable();
      }
    };
    open();
  }

  get #entered(): Member {
    const member = this.#member;
    if (member?.agent.knowsUsers !== true || member.agent.isStopped) throw this.#refusal;
    for (const refusal of this.#holds) throw refusal;
    return member;
  }

  /** @throws {QuorliteError} `no-data` if this node is a witness (it votes but stores no data) */
  get #withData(): Member {
    if (this.#entered.node.isWitness) throw noData(this.main.leader());
    return this.#entered;
  }
}

function asFailure(error: unknown): never {
  throw QuorliteError.from(error, 'disk');
}
