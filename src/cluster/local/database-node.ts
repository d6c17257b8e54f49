import { finished, type Task } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { decodeError } from '../../base/pure/error-table.ts';
import type { Address, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { waitUntil } from '../../base/pure/polling.ts';
import { VERSION } from '../../base/pure/version.ts';
import { memoryShare } from '../../base/system/memory.ts';
import { databaseLimits } from '../../base/system/open-files.ts';
import { SystemClock } from '../../base/system/system.ts';
import { NodeBlobs } from '../../database/blobs/node-blobs.ts';
import { FormerChanges } from '../../database/changes/former-changes.ts';
import { HistoryStore } from '../../database/history/store.ts';
import type { UploadParts } from '../../database/load/upload.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { openDatabase, poolOf, THREADED_SQL } from '../../database/open.ts';
import type { PinnedRow } from '../../database/pinned/files.ts';
import { abilitiesOf } from '../../database/requests/abilities.ts';
import type { FormerNodes } from '../../database/requests/changes.ts';
import { HeldDatabase } from '../../database/requests/held-database.ts';
import { NO_DATA } from '../../database/requests/no-data.ts';
import { sickDisk } from '../../database/requests/outcome-errors.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { type ReplicatedPart, replicatedPart } from '../../database/requests/replicated-part.ts';
import { type NodeReport, reportOf, type ReportParts } from '../../database/requests/report.ts';
import type { DatabaseStatus } from '../../database/requests/request.ts';
import { WriteBarrier } from '../../database/requests/write-barrier.ts';
import { RELEASE_FORMAT } from '../../database/state/entry.ts';
import { SharedSqlite } from '../../database/state/shared-sqlite.ts';
import type { WorkerPool } from '../../database/workers/pool.ts';
import { fileWorkOf } from '../../database/workers/work.ts';
import type { Group } from '../../replication/host/groups/group.ts';
import type { GroupPlan } from '../../replication/host/groups/hosted-group.ts';
import { endOf } from '../../replication/host/groups/sleep.ts';
import { foundersOfCopy } from '../../replication/host/membership/founding.ts';
import { FIRST_GROUP, CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { type OpenedNode, openNode as openHost } from '../../replication/host/open-node.ts';
import type { Member } from '../../replication/raft/config.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { declareFunctions } from '../../sqlite/functions/declare.ts';
import {
  type DatabaseLimits,
  type DatabaseSettings,
  DEFAULT_SETTINGS,
} from '../../sqlite/request/database-settings.ts';
import { ClusterClock } from '../clock/cluster-clock.ts';
import { assembleDatabase } from './assemble-database.ts';
import { hooksOf } from './database-hooks.ts';
import { DatabaseRules } from './database-rules.ts';
import { followFreeLine } from './follow-free-line.ts';
import { askGrpcAddress, tellGrpcAddress } from './grpc-address.ts';
import { importInitial } from './initial-file.ts';
import { MajorityRoom } from './majority-room.ts';
import { storedDataOf } from './node-logs.ts';
import { type NodeOptions, REPLACE_AFTER_MS } from './node-options.ts';
import { databaseStatus } from './node-status.ts';
import { OPEN_GATE, type PinGate } from './pin-gate.ts';
import { RunSources } from './run-sources.ts';
import { WholeCopies } from './whole-copies.ts';

/** Events that a node reports to its owner. */
export interface DatabaseNodeEvents {
  /** Called once the node is a cluster member. `catalog` lists all other databases. */
  onEntered(catalog: ReplicatedDatabase): void;
  /** Called when the node has stopped because of an error. */
  onStopped(error: Error): void;
}

/** A node and its databases, by the id of their replication group. The catalog has their names. */
export class DatabaseNode {
  readonly clock: ClusterClock;
  readonly uploads: UploadParts;
  readonly wholeCopies: WholeCopies;
  readonly thresholds: typeof THREADED_SQL;
  readonly runSources: RunSources = new RunSources(this);
  readonly history: HistoryStore;
  readonly blobs: NodeBlobs;
  readonly rules: DatabaseRules;
  readonly writeBarrier: WriteBarrier = new WriteBarrier();
  readonly formerChanges: FormerChanges;
  /** A replaceable callback for the nodes with a group's earlier changes. Null if unknown. */
  formerOf: (group: GroupId) => FormerNodes | null = () => null;
  /** A replaceable callback for each group that has installed a snapshot. */
  onSnapshot: (group: GroupId) => void = () => {};
  /** A replaceable callback that says which first copies this node waits for, or returns null. */
  missingCopies: () => string | null = () => null;
  /** Replaceable callbacks: for a read that has failed, and for a text on known damage. */
  onDamagedPage: (group: GroupId) => void = () => {};
  damageOf: (group: GroupId) => string | null = () => null;
  /** A replaceable callback for files that cannot be opened, on a node that is alone. */
  repairUnusable: (group: GroupId) => Promise<void> = () => Promise.resolve();
  /** Replaced once the node is a member. */
  pinGate: PinGate = OPEN_GATE;
  isLeaving = false;
  readonly options: NodeOptions;
  readonly #node: OpenedNode;
  readonly #machines: ReadonlyMap<GroupId, DatabaseMachine>;
  readonly #pool: WorkerPool;
  readonly #room: MajorityRoom;
  readonly #held = new Map<GroupId, HeldDatabase>();
  readonly #awake = new Map<GroupId, HeldDatabase>();
  readonly #limits = new Map<GroupId, DatabaseLimits>();
  /** The groups of which the previous process has left entries or files that are still here. */
  readonly #inherited: Set<GroupId>;
  readonly #vacating = new Set<GroupId>();

  constructor(
    options: NodeOptions,
    node: OpenedNode,
    {
      machines,
      pool,
      clock,
    }: Pick<ReportParts, 'machines'> & { pool: WorkerPool; clock: ClusterClock },
  ) {
    this.clock = clock;
    clock.start(node);
    this.options = options;
    this.#node = node;
    this.#machines = machines;
    this.#pool = pool;
    const { disk, random, storage } = node;
    const place = { disk, clock, directory: storage.directory.snapshotsPath };
    this.uploads = { ...place, random, work: fileWorkOf(pool, place.directory) };
    this.wholeCopies = new WholeCopies(this.uploads, options.inlineExtents);
    this.thresholds = options.ports?.sql ?? THREADED_SQL;
    const { logger, historyBytesMax: bytesMax = 0 } = options;
    const paths = { path: `${storage.directory.path}/history`, temporaryPath: place.directory };
    this.history = new HistoryStore({ disk, clock, logger, bytesMax, ...paths });
    this.history.joinAccount();
    this.blobs = new NodeBlobs(node, options);
    followFreeLine(this, node);
    this.rules = new DatabaseRules(options, clock);
    this.formerChanges = new FormerChanges({
      disk,
      clock,
      logger,
      path: `${storage.directory.path}/moved`,
      directoryOf: (group) => `${storage.directory.path}/databases/${group}`,
    });
    const logs = storage.groups.filter((group) => endOf(storage.restored(group)).index > 0);
    this.#inherited = new Set([...logs, ...storage.directory.groups]);
    node.host.groups.wakes.onRefused = (id, error) => this.#held.get(id)?.refuseWaiting(error);
    tellGrpcAddress(node.calls, options.grpcAddress ?? '');
    this.#room = new MajorityRoom(node, {
      logger,
      nameOf: (group) => this.rules.nameOf(group),
      completeIndexOf: (group) => machines.get(group)?.changedIndex ?? 0,
    });
  }

  /**
   * Opens the data directory and listens for other nodes. Call `opened.start` afterwards.
   *
   * @throws {QuorliteError} `locked`, `address`, `configuration`, `wrong-version`, `wrong-cluster`,
   *   `wrong-incarnation`, `corrupt`, `disk`, `disk-full`; the message says what to do
   */
  static async open(options: NodeOptions, events: DatabaseNodeEvents): Promise<DatabaseNode> {
    const { logger, readWorkers, writeTimeoutMs, functions: url, initialFile } = options;
    const sql = options.ports?.sql ?? THREADED_SQL;
    const functions = url === null ? null : await declareFunctions(url);
    const sqlite = new SharedSqlite({ random: sql.random, timeZone: sql.timeZone, functions });
    const clock = new ClusterClock(options.ports?.clock ?? new SystemClock(), logger);
    const pool = poolOf(sql, { clock, readWorkers, functions: sqlite.functions });
    const machines = new Map<GroupId, DatabaseMachine>();
    const late: { node: DatabaseNode | null } = { node: null };
    const opened = (): DatabaseNode => must(late.node, () => 'The node is not open yet');
    const leastFormat = (): number => opened().host.leastFormat;
    const common = { logger, writeTimeoutMs, sql, sqlite, pool, clock, leastFormat };
    const node = await openHost({
      bookkeepingBytesMax: memoryShare('bookkeeping'),
      ...options,
      initialData: initialFile && {
        isOptional: initialFile.isOptional,
        write: (path) => importInitial({ ...opened().uploads, logger }, initialFile, path),
      },
      ...(options.awakeMax === undefined && databaseLimits()),
      version: VERSION,
      entryFormat: RELEASE_FORMAT,
      abilities: abilitiesOf(sqlite.functions?.declarations.map(({ name }) => name) ?? []),
      openMachine: async (group, place) => {
        const records = options.keepsChanges && group !== CLUSTER_GROUP;
        const limits = (stored: DatabaseLimits | null): DatabaseLimits => {
          const given = stored ?? opened().#limits.get(group) ?? DEFAULT_SETTINGS;
          return records && !given.changes ? { ...given, changes: true } : given;
        };
        await finished(opened().history.reinstate(group, place.directory));
        const past = hooksOf(opened(), group, place.directory);
        const refusalOfBlobs = (field: Uint8Array) => opened().blobs.refusalOf(group, field);
        const room = opened().#room.checksOf(group);
        const rules = opened().rules.of(group);
        const given = { ...place, ...common, ...past, ...room, limits, rules, refusalOfBlobs };
        const machine = await openDatabase({ ...given, isInternal: group === CLUSTER_GROUP });
        machines.set(group, machine);
        return machine;
      },
      storedData: storedDataOf(() => opened().opened, machines),
      entryBlobs: () => opened().blobs,
      stateGuard: () => opened().pinGate,
      beforeRemoval: (group, directory, hasMoved) =>
        hasMoved ? opened().discardPast(group) : opened().#retire(group, directory),
      events: {
        onEntered: (group) => events.onEntered(opened().#assemble(group)),
        onAwake: (group) => {
          const held = opened().#held.get(group.id);
          if (held === undefined) return;
          opened().#awake.set(group.id, held);
          held.enter(opened().#assemble(group));
        },
        onAsleep: (group) => {
          machines.delete(group);
          opened().#awake.delete(group);
          const held = opened().#held.get(group);
          if (held !== undefined) held.inside = null;
        },
        onStopped: (error) => {
          void late.node?.uploads.work.close();
          late.node?.history.close();
          late.node?.blobs.close();
          clock.stop();
          events.onStopped(error);
        },
      },
    });
    late.node = new DatabaseNode(options, node, { machines, pool, clock });
    return late.node;
  }

  /** The node's storage, connections and groups. */
  get opened(): OpenedNode {
    return this.#node;
  }

  /** The node's groups and membership. */
  get host(): OpenedNode['host'] {
    return this.#node.host;
  }

  /** The state machines that are in memory. */
  get machines(): ReadonlyMap<GroupId, DatabaseMachine> {
    return this.#machines;
  }

  /** Why this node should get no requests for any database, or null. */
  get problem(): string | null {
    return this.#node.disks.problem ?? this.missingCopies();
  }

  get electionTimeoutMs(): number {
    return this.options.electionTimeoutMs;
  }

  /** The setting `copies` of a new database that is not given one. */
  get defaultCopies(): number {
    return this.options.copies ?? 0;
  }

  get replaceAfterMs(): number {
    return this.options.replaceAfterMs ?? REPLACE_AFTER_MS;
  }

  get isArchived(): boolean {
    return this.options.isArchived === true;
  }

  get id(): NodeId {
    return this.host.self.id;
  }

  /** Returns another node's gRPC address, or '' if it has none or does not respond. */
  grpcAddressOf(id: NodeId): Promise<Address> {
    return askGrpcAddress(this.#node.calls, id, this.options.electionTimeoutMs);
  }

  /** The nodes of the cluster. */
  get members(): readonly Member[] {
    return this.host.config.members;
  }

  /** Whether this node leads the catalog. */
  get isLeader(): boolean {
    return this.host.isLeader;
  }

  /** Returns whether this node found a stored log for the group at startup. */
  had(group: GroupId): boolean {
    return this.#node.storage.restored(group) !== null;
  }

  /** Whether this node has had a copy of a group since its start, even an unfinished one. */
  hasFilesOf(group: GroupId): boolean {
    return this.#inherited.has(group);
  }

  /** Whether the log of the catalog (the list of databases) contained no writes at startup. */
  get hadEmptyCatalog(): boolean {
    const log = this.#node.storage.restored(CLUSTER_GROUP);
    return log?.mark === null && !log.entries.findLast(({ kind }) => kind === 'normal');
  }

  /** Registers a replication group on this node. The result loads the database on demand. */
  add(plan: GroupPlan): HeldDatabase {
    const { group, staysAwake } = plan;
    const { host } = this.#node;
    const held = new HeldDatabase(() =>
      this.statusWithoutReplica(group, host.groups.closedLastIndex(group)),
    );
    this.#held.set(group, held);
    host.whenConfigured(() => {
      const founders = group === FIRST_GROUP ? host.founders : plan.founders;
      const usage = host.groups.add({ ...plan, founders });
      if (!staysAwake) held.maySleep({ usage, wake: () => host.groups.wake(group) });
    });
    return held;
  }

  /** The groups that are registered on this node. */
  get held(): ReadonlyMap<GroupId, HeldDatabase> {
    return this.#held;
  }

  /** Those of `held` that are in memory. */
  get awake(): ReadonlyMap<GroupId, HeldDatabase> {
    return this.#awake;
  }

  /**
   * Applies a database's settings. Their limits hold only as long as it has no header. One that
   * `isFenced` is led by the node of the application's active copy.
   */
  configure(group: GroupId, settings: DatabaseSettings, isFenced: boolean): void {
    this.#limits.set(group, settings);
    this.blobs.configure(group, settings);
    const isPlaced = settings.shardLeader !== '' || this.options.placesLeaders === true;
    this.host.groups.pin(group, isPlaced || isFenced);
  }

  /** Keeps a group in memory even when it is idle. */
  keepAwake(group: GroupId): void {
    this.host.groups.keepAwake(group);
    this.#held.get(group)?.stayAwake();
  }

  /** The unique id of this node's data directory. */
  get incarnation(): Incarnation {
    return this.host.self.incarnation;
  }

  /** Returns whether the peer with the given incarnation (data directory id) is connected. */
  isConnected(incarnation: Incarnation): boolean {
    return this.#node.transport.connected().some((peer) => peer.incarnation === incarnation);
  }

  /** @throws {QuorliteError} `unavailable` if this node's role does not let it found a group */
  checkMayFound(isChain: boolean): void {
    if (this.#node.disks.problem !== null) throw sickDisk();
    foundersOfCopy(this.host.config, this.host.self, isChain);
  }

  /**
   * Returns which part of the voters has a group's whole log. Only Raft's leader tracks this, so a
   * follower returns `minority`. With `needsData`, a witness stands in for no other node.
   */
  replicated(group: GroupId, needsData: boolean, ignored?: NodeId): ReplicatedPart {
    const core = this.host.groups.replica(group)?.core;
    if (core?.protocol === 'chain') return core.report().hasBegun ? 'all connected' : 'minority';
    if (core?.role !== 'leader') return 'minority';
    const { progress, last, config } = core.status();
    const peers = new Set(this.#node.transport.connected().map(({ id }) => id));
    return replicatedPart(config, {
      ignored,
      needsData,
      has: (id) => progress.every((one) => one.id !== id || one.match >= last),
      isConnected: (id) => peers.has(id) && !this.#node.disks.isSick(id),
    });
  }

  /** Compares logs with the other nodes, and waits for the repair of the groups that `counts`. */
  lacking(counts: (group: GroupId) => boolean, deadline: number): Promise<number> {
    const [{ repairs }, { clock }] = [this.host.groups, this.#node];
    const count = (): number => repairs.lagging(0).filter(counts).length;
    return new Promise((resolve) => {
      const end = (): void => resolve(count());
      repairs.survey(() => waitUntil({ clock, everyMs: 20, deadline }, () => count() === 0, end));
    });
  }

  /** Whether the group uses chain replication and has too few reachable nodes to accept writes. */
  lacksNodes(group: GroupId): boolean {
    const core = this.host.groups.replica(group)?.core;
    if (core?.protocol !== 'chain' || core.layout === null) return false;
    const { order, joining, minimum } = core.layout;
    const others = [...order, ...joining].filter((one) => this.isConnected(one.incarnation));
    return others.length + 1 < minimum;
  }

  /** Whether this node is a witness: it votes, but stores no data of user databases. */
  get isWitness(): boolean {
    return this.host.self.role === 'witness';
  }

  /** Whether every database records its changes, whatever its settings say. */
  get keepsChanges(): boolean {
    return this.options.keepsChanges;
  }

  /** Removes a group that has ended, with its data. `row` is null if the catalog has no name. */
  remove(group: GroupId, row: PinnedRow | null): void {
    const retire = (): void => {
      this.blobs.remove(group);
      this.host.groups.remove(group);
    };
    this.#release(group);
    this.pinGate.beforeRetirement(group, row, retire);
  }

  *#retire(group: GroupId, directory: string): Task<void> {
    yield* this.pinGate.beforeRemoval(group);
    yield* this.history.retire(group, directory);
  }

  /** Like `remove`, for a group that lives on elsewhere. Until `done`, it must be left alone. */
  vacate(group: GroupId, done: () => void): void {
    this.#release(group);
    this.blobs.remove(group);
    this.#vacating.add(group);
    this.host.groups.vacate(group, () => {
      this.#vacating.delete(group);
      done();
    });
  }

  /** Deletes the past of a group. Other nodes must have taken it over. */
  *discardPast(group: GroupId): Task<void> {
    this.formerChanges.discard(group);
    yield* this.history.discard(group);
  }

  isVacating(group: GroupId): boolean {
    return this.#vacating.has(group);
  }

  #release(group: GroupId): void {
    this.#held.get(group)?.remove();
    this.#held.delete(group);
    this.#limits.delete(group);
    this.rules.delete(group);
    this.runSources.forget(group);
    this.#inherited.delete(group);
  }

  /** Returns the status of this node. If `group` is not null, includes its database's status. */
  status(group: Group | null): DatabaseStatus {
    return databaseStatus({
      options: this.options,
      version: VERSION,
      node: this.#node,
      machine: (group === null ? null : this.#machines.get(group.id)) ?? null,
      replica: group?.replica ?? null,
    });
  }

  /** Returns the status of a group that sleeps, or is on other nodes. */
  statusWithoutReplica(group: GroupId, appliedIndex: Index): DatabaseStatus {
    // The read level `auto` depends on it, and must not weaken when a database leaves the memory.
    const voter = this.members.some(({ id, role }) => id === this.id && role !== 'replica');
    return { ...this.status(null), group, appliedIndex, voter };
  }

  /** Returns the metrics of this node and of its databases. */
  report(nameOf: ReportParts['nameOf']): NodeReport {
    const sql = { threads: this.#pool.count, frames: this.thresholds.pageFrames };
    return reportOf({ node: this.#node, machines: this.#machines, ...sql, nameOf });
  }

  /** Removes this node from its cluster. Call `stop` afterwards. @throws {QuorliteError} */
  async leaveCluster(): Promise<void> {
    this.isLeaving = true;
    const error = await this.#node.leaveCluster().finally(() => (this.isLeaving = false));
    if (error !== null) throw decodeError(error, 'membership');
  }

  /** Stops the node, first transferring leadership if it is a leader. See `OpenedNode.stop`. */
  async stop(onClosing?: () => void): Promise<void> {
    await this.#node.stop(onClosing);
    this.blobs.close();
    this.history.close();
    this.clock.stop();
    await this.uploads.work.close();
  }

  #assemble(group: Group): ReplicatedDatabase {
    const machine = this.#machines.get(group.id) ?? NO_DATA;
    const usage = this.#held.get(group.id)?.usage ?? undefined;
    const status = (): DatabaseStatus => this.status(group);
    const former = (): FormerNodes | null => this.formerOf(group.id);
    const nodeProblem = (): string | null => this.problem;
    const parts = { node: this.#node, options: this.options, machine, usage, status, former };
    return assembleDatabase(group, { ...parts, nodeProblem }, this);
  }
}
