import type { Clock, Timer } from '../../base/pure/clock.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { retry } from '../../base/system/waiting.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import type { ChangesRequest } from '../changes/changes.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { GroupDatabase } from './group-database.ts';
import type {
  Backup,
  BackupRequest,
  DatabaseStatus,
  NodeView,
  Readiness,
  ReadRequest,
  Reply,
  WriteRequest,
} from './request.ts';
import type { Verified, VerifyRequest } from './verify.ts';

/** Time limit for retrying a request while its database is being replaced. */
const MOVE_MS = 5000;
const RETRY_MS = 5;

/** Errors from a database that is being replaced. They all mean that the request had no effect. */
const MOVED: ReadonlySet<ErrorCode> = new Set(['moved', 'stopping', 'not-ready']);

/** Records when a database is in use, and reloads it after it was unloaded for being idle. */
export interface Sleeper {
  readonly usage: Usage;
  /** Starts loading the database into memory. Must pass it to `DatabaseGate.enter` when done. */
  readonly wake: () => void;
}

/**
 * A proxy for a database that may be unavailable. It rejects all requests until the node has joined
 * a cluster, and again once `leave` is called. If the database was unloaded because it was idle, a
 * request reloads it and waits.
 */
export class DatabaseGate implements GroupDatabase {
  /**
   * True while another database is replacing this one. If the replacement causes a request to fail,
   * the request is retried.
   */
  isMoving = false;
  readonly #clock: Clock;
  #onEnter: () => void = () => {};
  #outside: (() => DatabaseStatus) | null = null;
  #inside: GroupDatabase | null = null;
  #sleeper: Sleeper | null = null;
  #refusal = new QuorliteError('not-ready', 'store not ready: this node is still starting');
  /** Resolves when the database has been loaded into memory. Null if no request is waiting. */
  #waking: PromiseWithResolvers<GroupDatabase> | null = null;
  #isUsable: ((status: DatabaseStatus) => boolean) | null = null;
  #entering: Timer | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Marks the node as started but not yet part of a cluster. The callback `outside` provides the
   * status to report whenever the database is not loaded.
   */
  wait(outside: () => DatabaseStatus): void {
    this.#outside = outside;
    this.#refusal = new QuorliteError(
      'not-ready',
      'store not ready: this node is not part of a cluster yet',
    );
  }

  /**
   * Enables idle tracking. From now on, each request marks the database as in use, and reloads it
   * if it was unloaded.
   */
  maySleep(sleeper: Sleeper): void {
    this.#sleeper = sleeper;
  }

  /** Makes the next `enter` take effect only when `isUsable` accepts the database's status. */
  holdUntil(isUsable: (status: DatabaseStatus) => boolean): void {
    this.#isUsable = isUsable;
  }

  /** Routes all waiting and future requests to `database`. */
  enter(database: GroupDatabase): void {
    this.#entering?.cancel();
    if (this.#isUsable?.(database.status()) === false) {
      this.#entering = this.#clock.after(RETRY_MS, () => this.enter(database));
      return;
    }
    this.#isUsable = null;
    this.#inside = database;
    this.#waking?.resolve(database);
    this.#waking = null;
    this.#onEnter();
  }

  /** Calls `done` as soon as the database is loaded or can be loaded on demand. */
  whenReady(done: () => void): void {
    if (this.#inside !== null || this.#sleeper !== null) done();
    else this.#onEnter = done;
  }

  /** Stops tracking whether the database is idle. Call this if it will never be unloaded again. */
  stayAwake(): void {
    if (this.#inside !== null) this.#sleeper = null;
  }

  /** Called when the database is unloaded from memory. */
  sleep(): void {
    this.#inside = null;
  }

  /** Rejects all waiting and future requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.#entering?.cancel();
    this.#inside = null;
    this.#sleeper = null;
    this.#refusal = reason;
    this.#waking?.reject(reason);
    this.#waking = null;
  }

  // Hot path: these methods are not `async`, which saves three microtasks per request.
  execute(request: WriteRequest): Promise<Reply> {
    return this.#use((database) => database.execute(request));
  }

  query(request: ReadRequest): Promise<Reply> {
    return this.#use((database) => database.query(request));
  }

  abandon(transaction: string): void {
    this.#inside?.abandon(transaction);
  }

  onlyReads(statements: readonly Statement[], rights?: TableRights): boolean {
    return this.#inside?.onlyReads(statements, rights) ?? false;
  }

  leader(): NodeView | null {
    return this.#inside?.leader() ?? null;
  }

  nodes(timeoutMs: number): Promise<readonly NodeView[]> {
    return this.#use((database) => database.nodes(timeoutMs));
  }

  readiness(): Readiness {
    return this.#inside?.readiness() ?? { leader: null, store: false, caughtUp: false };
  }

  caughtUp(timeoutMs: number): Promise<void> {
    return this.#use((database) => database.caughtUp(timeoutMs));
  }

  status(): DatabaseStatus {
    if (this.#inside !== null) return this.#inside.status();
    if (this.#outside !== null) return this.#outside();
    throw this.#refusal;
  }

  transferLeadership(to: NodeId | null, timeoutMs: number): Promise<void> {
    return this.#use((database) => database.transferLeadership(to, timeoutMs));
  }

  remove(id: NodeId, timeoutMs: number): Promise<void> {
    return this.#use((database) => database.remove(id, timeoutMs));
  }

  verify(request: VerifyRequest): Promise<Verified> {
    return this.#use((database) => database.verify(request));
  }

  async backup(request: BackupRequest): Promise<Backup> {
    const usage = this.#sleeper?.usage;
    const backup = await this.#use((database) => database.backup(request));
    usage?.begin();
    backup.pieces.once('close', () => usage?.end());
    return backup;
  }

  changes(request: ChangesRequest): Promise<HistoryPart> {
    return this.#use((database) => database.changes(request));
  }

  copy(path: string): Promise<Index> {
    return this.#use((database) => database.copy(path));
  }

  get closedBy(): GroupId {
    return this.#inside?.closedBy ?? 0;
  }

  close(by: GroupId, timeoutMs: number): Promise<boolean> {
    return this.#use((database) => database.close(by, timeoutMs));
  }

  reopen(by: GroupId | null, timeoutMs: number): Promise<void> {
    return this.#use((database) => database.reopen(by, timeoutMs));
  }

  compact(): Promise<boolean> {
    return this.#use((database) => database.compact());
  }

  #use<T>(run: (database: GroupDatabase) => Promise<T>): Promise<T> {
    if (this.#sleeper !== null) return this.#useSleeper(this.#sleeper, run);
    if (this.isMoving) return this.#useMoving(run);
    return this.#inside === null ? Promise.reject(this.#refusal) : run(this.#inside);
  }

  async #useSleeper<T>({ usage, wake }: Sleeper, run: (database: GroupDatabase) => Promise<T>) {
    usage.begin();
    try {
      return await run(this.#inside ?? (await this.#woken(wake)));
    } finally {
      usage.end();
    }
  }

  /** Retries a request until the replacement database accepts it or `MOVE_MS` has passed. */
  #useMoving<T>(run: (database: GroupDatabase) => Promise<T>): Promise<T> {
    const clock = this.#clock;
    const when = (error: unknown): boolean =>
      this.#inside !== null && error instanceof QuorliteError && MOVED.has(error.code);
    const pauses = { pauseMs: RETRY_MS, pauseMsMax: RETRY_MS };
    return retry({ clock, ...pauses, deadline: clock.now() + MOVE_MS, when }, () => {
      if (this.#inside === null) throw this.#refusal;
      return run(this.#inside);
    });
  }

  #woken(wake: () => void): Promise<GroupDatabase> {
    this.#waking ??= Promise.withResolvers();
    const { promise } = this.#waking;
    wake();
    return promise;
  }
}
