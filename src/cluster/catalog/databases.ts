import type { Caller } from '../../base/pure/caller.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { DatabaseGate } from '../../database/requests/database-gate.ts';
import type { Database } from '../../database/requests/database.ts';
import { noData } from '../../database/requests/no-data.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { NodeReport } from '../../database/requests/report.ts';
import { bytesAllowed } from '../../database/state/size-limit.ts';
import type { ChainCatalog } from '../../replication/host/chains/record.ts';
import { checkSettings, type DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { CatalogUsers } from '../users/catalog-users.ts';
import type { Users } from '../users/users.ts';
import { checkMinimum, checkNames, readChains, saveLayouts, viewOf } from './chains.ts';
import { Cleaning } from './cleaning.ts';
import type { DatabaseNode } from './database-node.ts';
import { Departures, STAYING_FOUNDERS } from './departures.ts';
import { type Followed, FollowedDatabases } from './followed.ts';
import { dropDatabase, makeDatabase, type MakingParts, type Source } from './making.ts';
import { checkName, MAIN, unknownDatabase } from './names.ts';
import { CatalogTable, type Changed, FORKED_SETTINGS, settingsOf } from './records.ts';
import type { DatabaseInfo, DatabaseRegistry, SinkPosition } from './registry.ts';
import { Upkeep } from './upkeep.ts';

/** Timeout for catching up with the leader, for example to look up an unknown database. */
const FIND_MS = 5000;

/** Retry delay after a failure to read the catalog at startup, or to save it to disk. */
const RETRY_MS = 500;

/** Maximum delay between attempts to save the catalog to disk. Each failure doubles the delay. */
const RETRY_MS_MAX = 30_000;

/**
 * When an upload replaces a database, the new log starts this far above the old log's last index. A
 * client can ask a read to wait until the log reaches a given index, and that index may come from
 * the old log. The new log must already be past that index, or the read would hang.
 */
const INDEX_GAP = 1_000_000_000;

/** Manages the databases listed in the catalog. Each one is backed by a replication group. */
export class NodeDatabases implements DatabaseRegistry {
  readonly users: CatalogUsers;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #random: Random;
  readonly #followed: FollowedDatabases;
  #parts: MakingParts | null = null;
  /** Whether this node has caught up with the catalog since it started. */
  #isCurrent = false;
  /** Whether the users are loaded. Until then, requests cannot be authorized and are rejected. */
  #knowsUsers = false;
  /** Whether this node started with a usable catalog. False if it is new or lost the catalog. */
  #hadCatalog = false;
  #chains: ChainCatalog['records'] = new Map();
  #cleaning: Cleaning | null = null;
  #upkeep: Upkeep | null = null;
  #persistRetry: Timer | null = null;
  /** Resolves when the catalog read that is in progress has ended. It never rejects. */
  #reading: Promise<void> = Promise.resolve();
  /** The queued catalog read, or null. All callers that arrive before it starts share it. */
  #next: Promise<void> | null = null;

  constructor({
    logger,
    random,
    clock,
    users,
  }: {
    readonly logger: Logger;
    readonly random: Random;
    readonly clock: Clock;
    readonly users: Users;
  }) {
    this.users = new CatalogUsers(users, random, () => this.#entered);
    this.#clock = clock;
    this.#followed = new FollowedDatabases(clock);
    this.#logger = logger;
    this.#random = random;
  }

  get main(): DatabaseGate {
    return this.#followed.main;
  }

  /** Starts tracking the catalog. Called once the node is a cluster member. */
  enter(node: DatabaseNode, catalog: ReplicatedDatabase): void {
    const table = new CatalogTable(catalog, this.#random);
    const catchUp = (timeoutMs: number): Promise<void> => this.#catchUp(timeoutMs);
    const parts = {
      clock: this.#clock,
      node,
      table,
      followed: this.#followed,
      logger: this.#logger,
      catchUp,
      making: new Set<number>(),
      isStopped: () => this.#parts === null,
    };
    this.#parts = parts;
    node.reloadSettings = () => this.#catchUp(FIND_MS, parts);
    this.#hadCatalog = catalog.status().appliedIndex > 0 || node.hadEmptyCatalog;
    // `Cleaning` aborts the creation of a database if the creating node has failed. It does not run
    // on a witness, a node that votes but stores no data.
    this.#cleaning = node.isWitness ? null : new Cleaning(parts, this.#logger);
    this.#upkeep = new Upkeep(parts, this.#clock, this.#logger);
    const departures = new Departures(parts, this.#logger);
    node.keepMembersUntil((id) => departures.isNoted(id) && !this.#followed.isJoining(node));
    const follow = (): void => {
      // After shutdown `whenNewer` fires immediately, so stop here to avoid an endless loop.
      if (this.#parts === null) return;
      catalog.whenNewer(follow);
      departures.look();
      this.#refresh().catch((error: unknown) => {
        this.#logger.warn?.('Cannot reload the databases and users', { reason: messageOf(error) });
      });
    };
    follow();
    const begin = (): void => {
      if (this.#parts !== parts) return;
      // Retry until this node's copy of the catalog is up to date. Until then, a node that has just
      // joined the cluster cannot accept clients.
      this.#catchUp(FIND_MS, parts).catch(() => this.#clock.after(RETRY_MS, begin));
    };
    begin();
  }

  /** Stops background work and rejects all further requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.#parts = null;
    this.#cleaning?.stop();
    this.#upkeep?.stop();
    this.#persistRetry?.cancel();
    this.#followed.leave(reason);
  }

  async find(name: string): Promise<Database> {
    const known = this.#followed.named(name);
    if (known !== undefined) return known.gate;
    if (name === MAIN) return this.main;
    // Another node may have just created the database.
    await this.#catchUp(FIND_MS);
    return this.#get(name).gate;
  }

  known(): readonly DatabaseInfo[] {
    return this.#followed.names.map((name) => this.#describe(name));
  }

  async list(timeoutMs: number): Promise<readonly DatabaseInfo[]> {
    await this.#catchUp(timeoutMs);
    return this.known();
  }

  async lacking(timeoutMs: number): Promise<number> {
    const deadline = this.#clock.now() + timeoutMs;
    await this.#catchUp(timeoutMs);
    const isNamed = (id: GroupId): boolean =>
      (this.#followed.get(id)?.record.name ?? null) !== null;
    return this.#entered.node.lacking(isNamed, deadline);
  }

  report(): NodeReport | null {
    const names = this.#followed.all.map(({ record }) => [record.id, record.name ?? ''] as const);
    const rank = ([id, name]: readonly [GroupId, string]): number => (name === MAIN ? 0 : id);
    return this.#parts?.node.report(names.sort((a, b) => rank(a) - rank(b))) ?? null;
  }

  async create(name: string, timeoutMs: number, given: unknown = {}): Promise<DatabaseInfo> {
    const settings = checkSettings(given);
    checkNames(settings.chain ?? {}, this.#entered.node.members, null);
    checkMinimum(settings.chain ?? {}, this.#entered.node.members);
    return this.#create(name, { like: null, settings }, timeoutMs);
  }

  async #create(
    name: string,
    {
      like,
      settings,
    }: { readonly like: GroupId | null; readonly settings: Partial<DatabaseSettings> },
    timeoutMs: number,
  ): Promise<DatabaseInfo> {
    checkName(name);
    const { node, table } = this.#entered;
    const sql = `INSERT INTO databases(name, founders, settings)
                 SELECT ?2, ${STAYING_FOUNDERS}, json_patch(${FORKED_SETTINGS}, ?4)
                 RETURNING id, settings`;
    // A chain-replicated database is created with no member nodes. They are assigned later.
    const founders = JSON.stringify(settings.protocol === 'chain' ? [] : node.founders);
    const values = [like === null ? null : BigInt(like), name, founders, JSON.stringify(settings)];
    const changed = await table.change([[sql, ...values]], timeoutMs);
    return this.#describeChanged(name, changed, timeoutMs);
  }

  async configure(name: string, change: unknown, timeoutMs: number): Promise<DatabaseInfo> {
    const { protocol, ...others } = checkSettings(change);
    await this.#catchUp(timeoutMs);
    const { id, settings: before } = this.#get(name).record;
    checkNames(
      others.chain ?? {},
      this.#entered.node.members,
      this.#chains.get(id)?.layout ?? null,
    );
    if (others.chain !== undefined)
      checkMinimum({ ...before.chain, ...others.chain }, this.#entered.node.members);
    // A replication group cannot switch between Raft and chain replication, so copy the database to
    // a new group.
    if (protocol !== undefined && protocol !== before.protocol)
      return this.#move(name, name, JSON.stringify(change));
    const settings = JSON.stringify(others);
    // If another database is being prepared to replace this one, update its settings too.
    const sql = `UPDATE databases SET settings = json_patch(settings, ?1)
                 WHERE id = ?2 OR replaces = ?2 RETURNING id, settings`;
    const changed = await this.#entered.table.change([[sql, settings, BigInt(id)]], timeoutMs);
    if (changed.rowsAffected === 0)
      throw new QuorliteError('moved', 'the database was replaced during this request: try again');
    const info = await this.#describeChanged(name, changed, timeoutMs);
    // The client's next write may run on any node, and must see the new settings.
    await this.#parts?.node.reloadSettingsOnOthers(Math.min(timeoutMs, FIND_MS));
    return info;
  }

  async saveSinkPosition(position: SinkPosition, timeoutMs: number): Promise<boolean> {
    const { id, name, url, from, to } = position;
    const sql = `UPDATE databases SET settings = json_set(settings, ?2 || '.position', ?5)
                 WHERE id = ?1 AND settings ->> (?2 || '.url') = ?3 AND
                 ifnull(settings ->> (?2 || '.position'), '') IN (SELECT value FROM json_each(?4))`;
    const values = [BigInt(id), `$.sinks."${name}"`, url, JSON.stringify(from), to];
    const { rowsAffected } = await this.#entered.table.change([[sql, ...values]], timeoutMs);
    await this.#catchUp(timeoutMs);
    return rowsAffected > 0;
  }

  /**
   * Returns the description of a database that was just created or reconfigured. If this node
   * cannot read the updated catalog, the description is built from `values`: the id and the
   * settings that the SQL statement returned when it changed the catalog.
   */
  async #describeChanged(
    name: string,
    { values }: Changed,
    timeoutMs: number,
  ): Promise<DatabaseInfo> {
    try {
      await this.#catchUp(timeoutMs);
      return this.#describe(name);
    } catch (error) {
      this.#logger.warn?.('Cannot read the updated list of databases', {
        reason: messageOf(error),
      });
      const [id, json] = values;
      const settings = settingsOf(JSON.parse(String(json)) as Partial<DatabaseSettings>);
      return { name, id: Number(id), settings };
    }
  }

  async rename(name: string, to: string, timeoutMs: number): Promise<void> {
    checkName(to);
    keepMain(name, 'rename');
    this.#needData();
    await this.#catchUp(timeoutMs);
    this.#get(name);
    this.#keepFree(to);
    // Copy the data to a new replication group and close the old group. Changing the name in the
    // catalog would not be enough: a node that has not seen the change yet would still accept
    // writes under the old name.
    await this.#move(name, to, '{}');
  }

  /** Replaces a database by a copy named `to`, and applies the JSON `patch` to its settings. */
  async #move(name: string, to: string, patch: string): Promise<DatabaseInfo> {
    this.#needData();
    const { group, record } = this.#get(name);
    const write = await this.#copying(group);
    const old = { replaces: record.id, like: record.id };
    return this.#make({ name: to, ...old, patch, write, isForeign: false, isMove: true });
  }

  async drop(name: string, timeoutMs: number): Promise<void> {
    keepMain(name, 'drop');
    this.#needData();
    await this.#catchUp(timeoutMs);
    await dropDatabase(this.#entered, this.#get(name).record.id);
  }

  async fork(name: string, to: string): Promise<DatabaseInfo> {
    checkName(to);
    this.#needData();
    await this.#catchUp(FIND_MS);
    const { group, record } = this.#get(name);
    this.#keepFree(to);
    const write = await this.#copying(group);
    if (group.status().databaseBytes === 0) {
      const settings = { protocol: record.settings.protocol };
      return this.#create(to, { like: record.id, settings }, FIND_MS);
    }
    return this.#make({ name: to, replaces: null, like: record.id, write, isForeign: false });
  }

  async load(
    name: string,
    pieces: AsyncIterable<Uint8Array>,
    caller?: Caller,
  ): Promise<DatabaseInfo> {
    checkName(name);
    this.#needData();
    const { node } = this.#entered;
    const upload = `${node.uploadPath}/upload-${hexadecimal(this.#random, 16)}.tmp`;
    try {
      const maxBytes = this.#followed.named(name)?.record.settings.maxBytes ?? 0;
      await node.receive(upload, within(pieces, bytesAllowed(maxBytes), node));
      await this.#catchUp(FIND_MS);
      const old = this.#followed.named(name) ?? null;
      const index = old === null ? 1 : (await indexOf(old)) + INDEX_GAP;
      const write = (path: string): Promise<number> =>
        node.import(upload, path, { index, settings: 0 });
      const replaces = old?.record.id ?? null;
      return await this.#make({ name, replaces, like: replaces, write, isForeign: true, caller });
    } catch (error) {
      throw QuorliteError.from(error, 'disk');
    } finally {
      node.discard(upload);
    }
  }

  /** @throws {QuorliteError} `no-data` if this node is a witness (it votes but stores no data) */
  #needData(): void {
    if (this.#entered.node.isWitness) throw noData(this.main.leader());
  }

  #keepFree(name: string): void {
    if (this.#followed.named(name) === undefined) return;
    throw new QuorliteError('name-taken', `the database ${name} already exists`);
  }

  /** Checks for free disk space, and returns a function that copies the database to a file. */
  async #copying(group: DatabaseGate): Promise<Source['write']> {
    await group.caughtUp(FIND_MS);
    this.#entered.node.checkFreeSpace(group.status().databaseBytes);
    return (path) => group.copy(path);
  }

  async #make(source: Source): Promise<DatabaseInfo> {
    const id = await makeDatabase(this.#entered, source);
    // Look the database up by id, because the local catalog may not have its name yet.
    return this.#describe(source.name, this.#followed.get(id));
  }

  #describe(name: string, { record }: Followed = this.#get(name)): DatabaseInfo {
    const { id, settings } = record;
    const layout = this.#chains.get(id)?.layout ?? null;
    if (layout === null) return { name, id, settings };
    return { name, id, settings, chain: viewOf(layout, this.#parts?.node.coordinator ?? null) };
  }

  get #entered(): MakingParts {
    if (this.#parts !== null && this.#knowsUsers) return this.#parts;
    throw notEntered();
  }

  async #catchUp(timeoutMs: number, { table }: MakingParts = this.#entered): Promise<void> {
    await table.caughtUp(timeoutMs);
    this.#isCurrent = true;
    await this.#refresh();
  }

  /** Reloads the users and databases from the local catalog. Reloads run one at a time. */
  #refresh(): Promise<void> {
    const read = async (): Promise<void> => {
      if (this.#parts === null) throw notEntered();
      const { node, table } = this.#parts;
      const isCurrent = this.#isCurrent;
      const { index } = table;
      const users = await table.readPairs('SELECT name, document FROM users');
      const records = await table.read();
      const chains = await readChains(table, records);
      const wasMember = this.#hadCatalog && records.databases.some(({ id }) => node.had(id));
      this.#knowsUsers ||= isCurrent || wasMember;
      // Load the users before making any database available, so that no request can escape
      // authentication.
      if (this.#knowsUsers && this.users.follow(users)) await this.#persist(table, RETRY_MS);
      this.#chains = chains;
      node.followChains({ records: chains, index, save: this.#saving(table) });
      this.#followed.follow(node, records, isCurrent);
      this.#cleaning?.look();
    };
    this.#next ??= this.#reading.then(() => {
      this.#next = null;
      const reading = read();
      this.#reading = reading.catch(() => {});
      return reading;
    });
    return this.#next;
  }

  /**
   * Saves the catalog, which includes the users, to disk. Retries in the background on failure. A
   * node that restarts while its peers are down relies on the saved catalog. If that catalog were
   * outdated, a removed user could log in.
   */
  async #persist(table: CatalogTable, retryMs: number): Promise<void> {
    if ((await table.persist()) || this.#parts === null) return;
    this.#persistRetry?.cancel();
    this.#persistRetry = this.#clock.after(retryMs, () => {
      this.#persist(table, Math.min(2 * retryMs, RETRY_MS_MAX)).catch((error: unknown) => {
        this.#logger.warn?.('Cannot save the users to disk', { reason: messageOf(error) });
      });
    });
  }

  #saving(table: CatalogTable): ChainCatalog['save'] {
    return (layouts, done) => {
      const saved = saveLayouts(table, layouts).then(() => this.#refresh());
      saved.then(done, (error: unknown) => {
        const reason = messageOf(error);
        this.#logger.warn?.('Cannot save the member list of a replication chain', { reason });
        done();
      });
    };
  }

  #get(name: string): Followed & { readonly gate: DatabaseGate } {
    const known = this.#followed.named(name);
    if (known === undefined) throw unknownDatabase(name, this.#followed.names);
    return known;
  }
}

/** Passes chunks through, and throws if they exceed `maxBytes` or would fill the disk. */
async function* within(
  pieces: AsyncIterable<Uint8Array>,
  maxBytes: number,
  node: DatabaseNode,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    bytes += piece.length;
    if (bytes > maxBytes)
      throw new QuorliteError('too-large', `the database exceeds the limit of ${maxBytes} bytes`);
    node.checkFreeSpace(piece.length);
    yield piece;
  }
}

async function indexOf({ group }: Followed): Promise<number> {
  await group.caughtUp(FIND_MS);
  return group.status().appliedIndex;
}

function notEntered(): QuorliteError {
  return new QuorliteError('not-ready', 'store not ready: this node is not part of a cluster yet');
}

function keepMain(name: string, what: string): void {
  if (name !== MAIN) return;
  const text = `Cannot ${what} ${MAIN}: it is the default database`;
  throw new QuorliteError('invalid-request', text);
}
