import type { Caller } from '../../base/pure/caller.ts';
import { decodeError } from '../../base/pure/error-table.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { Commit, DroppedDatabase, Restored } from '../../base/pure/history.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { PageOptions } from '../../base/pure/name-page.ts';
import type { DiskUse } from '../../base/pure/node-figures.ts';
import type { RedundancyOptions, RedundancyReport } from '../../base/pure/redundancy.ts';
import { DatabaseRouter, lostName } from '../../database/requests/database-router.ts';
import type { Database } from '../../database/requests/database.ts';
import { noData } from '../../database/requests/no-data.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { NodeReport } from '../../database/requests/report.ts';
import type { DatabaseStatus } from '../../database/requests/request.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { checkName, keepMain, MAIN } from '../catalog/names.ts';
import { readOrigin } from '../catalog/origin.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { saveSinkPosition } from '../catalog/transitions.ts';
import { droppedMetadataIn } from '../catalog/volume-rules.ts';
import type { Named } from '../control/agent.ts';
import { publishReadings } from '../control/clock-publisher.ts';
import { diskUseOf } from '../control/disk-use.ts';
import { checkpointEarly } from '../control/early-checkpoints.ts';
import { isOnAllNodes } from '../control/first-copies.ts';
import { keepUpMemory } from '../control/memory-upkeep.ts';
import { reportShortages } from '../control/shortages.ts';
import { lastHoldersIn } from '../history/holders.ts';
import type { DatabaseNode } from '../local/database-node.ts';
import { logCopiesOf, logsOf, type NodeLogs } from '../local/node-logs.ts';
import type {
  CommitsRequest,
  DatabaseInfo,
  DatabasePage,
  DatabaseRegistry,
  Origin,
  PastRequest,
  RestoreRequest,
  SinkPosition,
  Where,
} from '../local/registry.ts';
import { reportRefusedCopy } from '../local/room-refusals.ts';
import { Placements } from '../placement/commands.ts';
import { CatalogUsers } from '../users/catalog-users.ts';
import type { Users } from '../users/users.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { configureDatabase } from './configure.ts';
import { createForClient } from './create.ts';
import { DatabaseTokens, type RecordNames } from './database-tokens.ts';
import { dropDatabase, dropPlanned, eraseDropped } from './drops.ts';
import { forkDatabase } from './fork.ts';
import { describe, describeNamed, pageIn, withWindows } from './listing.ts';
import { addToDatabase, loadDatabase } from './loads.ts';
import {
  assembleMember,
  FIND_MS,
  type Management,
  type Member,
  type MemberPorts,
} from './member.ts';
import { Readiness } from './readiness.ts';
import {
  loadRecovery,
  noteRecovery,
  type Recovery,
  removeLeftoversOfRecovery,
} from './recovery.ts';
import { renameDatabase } from './rename.ts';

/** The databases of a cluster, as the clients of one node use and manage them. */
export class NodeDatabases implements DatabaseRegistry {
  readonly users: CatalogUsers;
  readonly main: Database;
  readonly tokens: DatabaseTokens;
  readonly placement: Placements;
  readonly readiness: Readiness = new Readiness();
  readonly #ports: MemberPorts;
  readonly #management: Management;
  readonly #logins: Users;
  readonly #names: RecordNames;
  readonly #gates = new Map<string, Database>();
  #recovering: Promise<void> | null = null;
  #member: Member | null = null;

  constructor({ users, ...ports }: MemberPorts & { readonly users: Users }) {
    this.#ports = ports;
    this.#logins = users;
    this.users = new CatalogUsers(users, ports.random, () => {
      const { table, agent, node } = this.#entered;
      return {
        table,
        barrier: node.writeBarrier,
        catchUp: (timeoutMs) => agent.catchUp(timeoutMs),
      };
    });
    this.#names = {
      clock: ports.clock,
      target: (name) => this.#target(name),
      lookUp: (name) => this.#lookUp(name),
      outside: () => this.readiness.status(),
    };
    this.#management = {
      clock: ports.clock,
      entered: () => this.#entered,
      withData: () => this.#withData,
      gateOf: (name) => this.#gateOf(name),
      describe: (name, record) => this.#describe(name, record),
      renewCodes: (name) => this.renewCodes(name),
    };
    this.main = this.#gateOf(MAIN);
    this.tokens = new DatabaseTokens(this.#names, users, this.#management);
    this.placement = new Placements(() => this.#entered);
  }

  /** Marks the node as started. Calls `onUsable` when `main` accepts requests. */
  wait(status: () => DatabaseStatus, onUsable: () => void): void {
    this.readiness.wait(status, onUsable);
  }

  /** The time of the cluster; null until this node is a member. */
  get clock(): DatabaseNode['clock'] | null {
    return this.#member?.node.clock ?? null;
  }

  /** Runs the background work; null until this node is a member. */
  get scheduler(): Member['scheduler'] | null {
    return this.#member?.scheduler ?? null;
  }

  /** Checks the files of this node; null until it is a member. */
  get scrubber(): Member['scrubber'] | null {
    return this.#member?.scrubber ?? null;
  }

  /** The earlier states on this node; null until it is a member. */
  get history(): DatabaseNode['history'] | null {
    return this.#member?.node.history ?? null;
  }

  /** Set until the node has ended its recovery. It rejects if the node cannot. */
  get recovering(): Promise<void> | null {
    return this.#recovering;
  }

  /** What recoveries have taken back or left incomplete, and nobody has dismissed. */
  get recoveryLosses(): string[] {
    const losses = this.#member?.losses.losses ?? [];
    return losses.filter(({ kind }) => kind === 'recovery-loss').map(({ message }) => message);
  }

  async dismissLoss(id: number, timeoutMs: number): Promise<boolean> {
    return await this.#entered.losses.dismiss(id, timeoutMs);
  }

  /** Returns what belongs to the cluster from which this one was separated. */
  async origin(): Promise<Origin> {
    const { table, agent } = this.#entered;
    // A node that has just joined may be replaying the catalog from before the separation.
    await agent.catchUp(FIND_MS);
    return readOrigin(table);
  }

  /** Starts following the catalog. Called once the node is a cluster member. */
  enter(
    node: DatabaseNode,
    catalog: ReplicatedDatabase,
    finishRecovery: (parts: ClusterParts, recovery: Recovery) => Promise<void>,
  ): ClusterParts & Pick<Member, 'redundancy'> {
    const member = assembleMember(
      { ...this.#ports, node, catalog },
      {
        onUsers: (read) => this.#onUsers(read),
        hasTenant: (name) => this.#logins.hasTenant(name),
        onMatched: (lost) => this.#onMatched(lost),
        gateOf: (name) => this.#gateOf(name),
      },
    );
    this.#member = member;
    removeLeftoversOfRecovery(node.opened.disk, node.opened.storage.directory.path);
    const recovery = loadRecovery(node.opened.disk, node.opened.storage.directory.path);
    if (recovery !== null) {
      const release = this.readiness.hold('the recovery has not ended yet');
      this.#recovering = noteRecovery(member, recovery).then(async () => {
        await finishRecovery(member, recovery);
        this.#recovering = null;
        release();
      });
    }
    publishReadings(member);
    checkpointEarly(member);
    reportShortages(member);
    keepUpMemory(member);
    member.agent.start(catalog);
    return member;
  }

  /** Stops background work and rejects all further requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.readiness.stop(reason);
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

  async lastSettings(name: string, timeoutMs: number): Promise<readonly DatabaseSettings[]> {
    const { agent } = this.#entered;
    await agent.catchUp(timeoutMs);
    return lastHoldersIn(agent.catalog, name).map(({ settings }) => settings);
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
    const restored = await this.#copy('restore', name, this.#entered.past.restore(name, request));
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

  /** Returns null while the node is not a member, or cannot measure its disk. */
  diskUse(): DiskUse | null {
    return this.#member === null ? null : diskUseOf(this.#member.node);
  }

  async redundancy(options?: RedundancyOptions): Promise<RedundancyReport> {
    return await this.#entered.redundancy.report(options);
  }

  /** See `Redundancy.latest`. */
  get latestRedundancy(): RedundancyReport | null {
    return this.#member?.redundancy.latest ?? null;
  }

  removeAcceptingLoss(id: NodeId, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#entered.node.host.requests.removeAcceptingLoss(id, timeoutMs, (error) =>
        error === null ? resolve() : reject(decodeError(error, 'membership')),
      );
    });
  }

  logs(): NodeLogs | null {
    if (this.#member === null) return null;
    const { node, agent } = this.#member;
    const nameOf = (id: GroupId): string | null =>
      isOnAllNodes(agent.catalog, id) ? (agent.catalog.databases.get(id)?.name ?? null) : null;
    return {
      ...logsOf(node.host, node.machines),
      ...(agent.hasMatched && { copies: logCopiesOf(node.host, nameOf) }),
      connected: node.members
        .filter((one) => node.isConnected(one.incarnation))
        .map(({ id }) => id),
    };
  }

  create(name: string, timeoutMs: number, given: unknown = {}): Promise<DatabaseInfo> {
    return createForClient(this.#management, name, { given, timeoutMs });
  }

  configure(name: string, given: unknown, timeoutMs: number): Promise<DatabaseInfo> {
    return configureDatabase(this.#management, name, { given, timeoutMs });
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

  fork(name: string, to: string, request: PastRequest = { at: null }): Promise<DatabaseInfo> {
    return this.#copy('fork', name, forkDatabase(this.#management, name, { ...request, to }));
  }

  load(...request: Parameters<DatabaseRegistry['load']>): ReturnType<DatabaseRegistry['load']> {
    return this.#copy('load', request[0], loadDatabase(this.#management, request));
  }

  add(...request: Parameters<DatabaseRegistry['add']>): ReturnType<DatabaseRegistry['add']> {
    return this.#copy('load', request[0], addToDatabase(this.#management, request));
  }

  /** Makes a problem of a copy that is refused for room. */
  async #copy<T>(verb: string, name: string, copying: Promise<T>): Promise<T> {
    try {
      return await copying;
    } catch (error) {
      const attempt = `${verb} the database ${name}`;
      reportRefusedCopy(this.#ports.logger, { subject: name, attempt }, error);
      throw error;
    }
  }

  #describe(name: string, record: DatabaseRecord | null): DatabaseInfo {
    return describe(this.#member, name, record ?? this.#entered.operations.get(name).record);
  }

  #gateOf(name: string): Database {
    const gate = this.#gates.get(name) ?? new DatabaseRouter(name, this.#names);
    if (name === MAIN || this.#member?.agent.named.has(name) === true) this.#gates.set(name, gate);
    return gate;
  }

  #target(name: string): Named | undefined {
    if (this.#member === null || this.readiness.isHeld) return undefined;
    const { named, catalog } = this.#member.agent;
    const isHeld = (name === MAIN && !this.readiness.isMainUsable) || catalog.planned.has(name);
    return isHeld ? undefined : named.get(name);
  }

  async #lookUp(name: string): Promise<Named> {
    const { agent, operations } = this.#entered;
    if (name === MAIN && !this.readiness.isMainUsable) throw this.readiness.refusal;
    await agent.catchUp(FIND_MS);
    operations.checkNotPlanned(name);
    const named = agent.named.get(name);
    if (named !== undefined) return named;
    throw lostName(name);
  }

  #onUsers(catalog: Catalog): boolean {
    const { users, volumes } = catalog;
    const hasNewUsers = this.users.follow(users);
    const hasNewVolumes = this.#logins.volumes.follow({
      ofVolumes: volumes.values(),
      dropped: droppedMetadataIn(catalog),
      settingsOf: (name) => this.#member?.agent.named.get(name)?.record.settings,
    });
    return hasNewUsers || hasNewVolumes;
  }

  #onMatched(lost: readonly string[]): void {
    if (this.#member === null) return;
    const { reconciler, mover, exchange } = this.#member;
    for (const name of lost) if (name !== MAIN) this.#gates.delete(name);
    reconciler.look();
    mover.look();
    this.#member.scheduler.onCatalog();
    exchange.look();
    this.readiness.awaitMain(this.#member);
  }

  get #entered(): Member {
    return this.readiness.check(this.#member);
  }

  /** @throws {QuorliteError} `no-data` if this node is a witness (it votes but stores no data) */
  get #withData(): Member {
    if (this.#entered.node.isWitness) throw noData(this.main.leader());
    return this.#entered;
  }
}
