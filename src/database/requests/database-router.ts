import type { Clock } from '../../base/pure/clock.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import { type ChangesPart, gap } from '../changes/cursor.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { PullRequest } from '../replicas/pull.ts';
import { moved } from '../state/failure.ts';
import { isUnused } from '../state/piece-channel.ts';
import type { ChangesRequest } from './changes.ts';
import type { Database } from './database.ts';
import type { GroupAccess, GroupDatabase } from './group-database.ts';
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

/** Time limit for retrying a request while its database is being renamed or replaced. */
const MOVE_MS = 5000;
const RETRY_MS = 5;

/** What a group answers when its node has just removed it. The request had no effect. */
const CLOSED: ReadonlySet<ErrorCode> = new Set(['stopping', 'not-ready']);

/** The database that has a name, as far as this node knows. */
export interface Target {
  readonly held: GroupAccess;
  readonly record: {
    readonly id: GroupId;
    readonly generation: number;
    /** The log index of the copy from which the database started. */
    readonly begins: Index;
    /** The log index at which the database got the name by a rename. */
    readonly renamed: Index;
    /** The ranges of log indexes that only a cluster before `quorlite recover` can have used. */
    readonly jumps: readonly (readonly [from: Index, to: Index])[];
  };
  /** The number with which the database's header must agree. */
  readonly epoch: number;
  /** Whether an operation may take the name away. */
  readonly isMoving: boolean;
}

/** Finds databases by name. */
export interface Names {
  readonly clock: Clock;
  /** Looks a name up in this node's catalog. */
  target(name: string): Target | undefined;
  /** Looks a name up in the current catalog. @throws {QuorliteError} `unknown-database` */
  lookUp(name: string): Promise<Target>;
  /** Returns the status of a node without the database. @throws {QuorliteError} while it starts */
  outside(): DatabaseStatus;
}

type Run<T> = (database: GroupDatabase, target: Target) => Promise<T>;

/**
 * A database name. Each request goes to the database that has the name. If that database loses the
 * name first, the request goes to its successor, or fails with `unknown-database`.
 */
export class DatabaseRouter implements Database {
  readonly #name: string;
  readonly #names: Names;

  constructor(name: string, names: Names) {
    this.#name = name;
    this.#names = names;
  }

  // Hot path: these methods are not `async`, which saves three microtasks per request.
  execute(request: WriteRequest): Promise<Reply> {
    return this.#use((database, { epoch }) => database.execute(request, epoch));
  }

  query(request: ReadRequest): Promise<Reply> {
    return this.#use((database, { epoch }) => database.query(request, epoch), request.channel);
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
    return this.#names.target(this.#name)?.held.status() ?? this.#names.outside();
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

  backup(request: BackupRequest): Promise<Backup> {
    return this.#use(async (database, { epoch, record, held: { usage } }) => {
      const backup = await database.backup(request, epoch);
      usage?.begin();
      backup.pieces.once('close', () => usage?.end());
      return { ...backup, generation: record.generation };
    });
  }

  pull(request: PullRequest): Promise<PageUpdate> {
    return this.#use(async (database, { epoch, held: { usage } }) => {
      const update = await database.pull(request, epoch);
      usage?.begin();
      const release = (): void => {
        update.release();
        usage?.end();
      };
      return { ...update, release };
    });
  }

  changes(request: ChangesRequest): Promise<ChangesPart> {
    return this.#use(async (database, { epoch, record }) => {
      const { id, generation, begins, renamed, jumps } = record;
      if ((request.group ?? id) !== id) throw lostName(this.#name);
      if ((request.generation || generation) !== generation) {
        // This node may not have heard yet that another database has the name.
        const current = await this.#names.lookUp(this.#name);
        if (current.record.generation === request.generation) throw moved();
        throw gap('replaced', `the position belongs to another database than ${this.#name} is now`);
      }
      const after = request.after || Infinity;
      // A plain index from before a rename may belong to the database that had the name then.
      const isPlain = !request.generation && request.group === undefined;
      if (after < Math.max(begins, isPlain ? renamed : 0))
        throw gap('replaced', `the content was replaced after entry ${after}`);
      if (jumps.some(([from, to]) => from < after && after < to))
        throw gap('replaced', `entry ${after} was lost when the cluster was recovered`);
      return { ...(await database.changes(request, epoch)), generation };
    });
  }

  compact(): Promise<boolean> {
    return this.#use((database) => database.compact());
  }

  get #inside(): GroupDatabase | null {
    return this.#names.target(this.#name)?.held.inside ?? null;
  }

  #use<T>(run: Run<T>, channel?: SharedArrayBuffer, deadline: number | null = null): Promise<T> {
    const attempt = (target: Target): Promise<T> =>
      target.held
        .use((database) => run(database, target))
        .catch(async (error: unknown) => {
          if (!this.#isMove(error, target)) throw error;
          const { clock } = this.#names;
          deadline ??= clock.now() + MOVE_MS;
          // A part of a streamed result may have been sent already.
          const hasBegun = channel !== undefined && !isUnused(channel);
          if (hasBegun || clock.now() >= deadline) throw moved();
          // Each refused write costs a log entry, so the pause grows with the wait.
          const waitedMs = MOVE_MS - (deadline - clock.now());
          await sleep(clock, Math.max(RETRY_MS, waitedMs / 10));
          return this.#use(run, channel, deadline);
        });
    const known = this.#names.target(this.#name);
    return known === undefined ? this.#names.lookUp(this.#name).then(attempt) : attempt(known);
  }

  /** Whether a request had no effect because its database is losing the name. */
  #isMove(error: unknown, { held }: Target): boolean {
    if (!(error instanceof QuorliteError)) return false;
    if (error.code === 'moved') return true;
    const isMoving = held.isRemoved || this.#names.target(this.#name)?.isMoving === true;
    return isMoving && CLOSED.has(error.code);
  }
}

/** The error of a request whose database has lost its name. It names no other database. */
export function lostName(name: string): QuorliteError {
  return new QuorliteError('unknown-database', `the database ${name} was dropped or renamed`);
}
