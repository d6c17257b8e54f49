import { once } from 'node:events';
import { Readable } from 'node:stream';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Settle } from '../../base/pure/settle.ts';
import { memoryShare } from '../../base/system/memory.ts';
import type { ClusterRequests } from '../../replication/host/membership/requests.ts';
import type { Transfers } from '../../replication/host/membership/transfers.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { decodePong } from '../../replication/host/pong.ts';
import type { Rpc } from '../../replication/peer/rpc.ts';
import type { Config, Member } from '../../replication/raft/config.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { checkBackup } from '../../sqlite/request/backup.ts';
import type { Statement, Work } from '../../sqlite/request/command.ts';
import { keptIdOf } from '../../sqlite/request/kept-temporary.ts';
import { checkWork } from '../../sqlite/request/limits.ts';
import { takeSession } from '../../sqlite/request/session-state.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { DatabaseMachine } from '../machine/machine.ts';
import { ONLY_WAIT } from '../machine/queries.ts';
import type { LocalPages } from '../pages/local-pages.ts';
import type { PageUpdate } from '../replicas/page-source.ts';
import type { PullRequest } from '../replicas/pull.ts';
import { moved } from '../state/failure.ts';
import type { KeptReplies } from '../state/kept-replies.ts';
import { ROLLBACK } from '../state/long-work.ts';
import type { Changes, ChangesRequest } from './changes.ts';
import type { Database } from './database.ts';
import type { GroupDatabase } from './group-database.ts';
import type { Headers } from './headers.ts';
import { type DatabaseEngine, noData, outsideChain } from './no-data.ts';
import { onlyReads } from './open-transactions.ts';
import { stopping } from './outcome-errors.ts';
import type { ReadService } from './read.ts';
import {
  type Backup,
  type BackupRequest,
  type DatabaseStatus,
  NO_BOUNDS,
  type NodeView,
  type Readiness,
  type ReadRequest,
  type Reply,
  type WriteRequest,
} from './request.ts';
import type { Verification, Verified, VerifyRequest } from './verify.ts';
import type { WriteService, WrittenReply } from './write.ts';

const NO_COPY = 'this node waits for its copy of the database';

const NESTED = 'Cannot start a transaction within a transaction: use SAVEPOINT and RELEASE';

/**
 * How long this node may take to catch up with the leader before it copies the database. The copy
 * must include all acknowledged writes.
 */
const COPY_MS = 30_000;

/** Timeout for ending an abandoned transaction. */
const ABANDON_MS = 5000;
const NO_WORK: Work = { ...ROLLBACK, statements: [] };

/**
 * This many bytes of each request are exempt from the limit on pending bytes, so that small
 * requests such as COMMIT and ROLLBACK are always accepted.
 */
export const UNCOUNTED_BYTES = 65_536;

/** The fields of a peer's handshake that the database uses. */
export interface PeerView {
  readonly id: NodeId;
  readonly version: string;
}

/** The components of a `ReplicatedDatabase`, assembled in `assemble-database.ts`. */
export interface DatabaseParts {
  readonly self: () => Member;
  readonly version: string;
  readonly replica: Replica;
  readonly writes: WriteService;
  readonly reads: ReadService;
  readonly verification: Verification;
  readonly changes: Changes;
  readonly rpc: Rpc;
  /** Returns the cluster configuration. */
  readonly cluster: () => Config;
  /** Whether the database is on some of the nodes only. */
  readonly isPlaced: () => boolean;
  readonly requests: ClusterRequests;
  readonly transfers: Transfers;
  readonly clock: Clock;
  /** How long to look for a leader before giving up. */
  readonly leaderWaitMs: number;
  readonly trailingBytes: number;
  readonly backup: BackUp;
  readonly pull: (request: PullRequest, epoch: number) => Promise<PageUpdate>;
  readonly machine: Pick<DatabaseEngine, 'copy' | 'header' | 'pragmas' | 'lastWrite' | 'replies'>;
  readonly headers: Headers;
  readonly pages: LocalPages;
  readonly onlyReads: Database['onlyReads'];
  readonly connected: () => readonly PeerView[];
  /** Returns why handshakes with a peer address fail, or null. */
  readonly refusalAt: (address: string) => string | null;
  /** Returns false while the local replica cannot be used, for example because it is damaged. */
  readonly usable: () => boolean;
  /** Returns why the whole node is not ready, or null. */
  readonly nodeProblem: () => string | null;
  readonly status: () => DatabaseStatus;
}

/** A replicated database on this node. All client protocols use this class. */
export class ReplicatedDatabase implements GroupDatabase {
  readonly #parts: DatabaseParts;
  /** The bytes of requests that stay in memory while a transaction or a long write blocks them. */
  #bytes = 0;
  #hasCopy = false;

  constructor(parts: DatabaseParts) {
    this.#parts = parts;
  }

  get headers(): Headers {
    return this.#parts.headers;
  }

  get pages(): LocalPages {
    return this.#parts.pages;
  }

  /** Whether this node leads, and has applied all that earlier leaders committed. */
  get isReadyLeader(): boolean {
    return this.#parts.replica.isReady;
  }

  /** Whether this node votes, as far as its own log tells. */
  get isVoter(): boolean {
    const { voters, votersOutgoing } = this.#config();
    const { id } = this.#parts.self();
    return voters.includes(id) || votersOutgoing.includes(id);
  }

  get pragmas(): number {
    return this.#parts.machine.pragmas;
  }

  get lastWrite(): Index {
    return this.#parts.machine.lastWrite;
  }

  replies(): Promise<KeptReplies | undefined> {
    return Promise.resolve(this.#parts.machine.replies);
  }

  execute(request: WriteRequest, epoch = 0): Promise<Reply> {
    const { work, timeoutMs, forward, caller } = request;
    const { transaction = null, mayStayOpen = false, key = null } = request;
    return this.#answer(work, (settle) => {
      if (transaction !== null && work.transaction) {
        settle.reject(new QuorliteError('invalid-request', NESTED));
        return;
      }
      const now = this.#parts.clock.now();
      const leaderDeadline = now + this.#parts.leaderWaitMs;
      this.#parts.writes.write(
        {
          work,
          deadline: now + timeoutMs,
          leaderDeadline: key === null ? leaderDeadline : now + timeoutMs,
          forward,
          transaction,
          mayStayOpen,
          key,
          isEarly: request.acknowledge === 'head',
          caller,
          epoch,
        },
        settle,
      );
    });
  }

  query(request: ReadRequest, epoch = 0): Promise<Reply> {
    return this.#answer(request.work, (settle) => {
      // Only the leader has a session's temporary database, and only this level always goes there.
      if (keptIdOf(request.work.session) !== null)
        this.#parts.reads.read({ ...request, level: 'strong' }, settle, epoch);
      else if (request.level === 'none' && this.#awaitsCopy())
        this.#readOnArrival(request, settle, epoch);
      else this.#parts.reads.read(request, settle, epoch);
    });
  }

  abandon(transaction: string): void {
    const common = { timeoutMs: ABANDON_MS, forward: true, transaction };
    const ended = onlyReads(transaction)
      ? this.query({ ...NO_BOUNDS, ...common, work: NO_WORK, level: 'none' })
      : this.execute({ ...common, work: ROLLBACK });
    // Ignore a failure, because the transaction will time out anyway.
    ended.catch(() => {});
  }

  onlyReads(statements: readonly Statement[], rights?: TableRights): boolean {
    return this.#parts.onlyReads(statements, rights);
  }

  leader(): NodeView | null {
    const { leader } = this.#parts.replica.leadership;
    const views = this.#views();
    // A joining node has an incomplete member list until the list includes the node itself. Report
    // no leader until then.
    const isMember = views.some(({ id }) => id === this.#parts.self().id);
    return (isMember ? views.find(({ id }) => id === leader) : null) ?? null;
  }

  async nodes(timeoutMs: number): Promise<readonly NodeView[]> {
    if (timeoutMs === 0) return this.#views();
    return Promise.all(this.#views().map((view) => this.#measure(view, timeoutMs)));
  }

  readiness(): Readiness {
    const { replica, usable } = this.#parts;
    const { commit } = replica.core.status();
    const reason = this.#parts.nodeProblem() ?? (this.#awaitsCopy() ? NO_COPY : null);
    return {
      leader: this.leader()?.clientAddress ?? null,
      store: reason === null && usable(),
      ...(reason !== null && { reason }),
      caughtUp: replica.applied >= commit,
    };
  }

  caughtUp(timeoutMs: number): Promise<void> {
    const { replica, clock } = this.#parts;
    return new Promise((resolve, reject) => {
      replica.read(clock.now() + timeoutMs, (outcome) => {
        if (outcome.kind === 'ready') resolve();
        else if (outcome.kind === 'outside') reject(outsideChain(replica));
        else if (outcome.kind === 'stopping') reject(stopping());
        else reject(new QuorliteError('timeout', 'Cannot catch up with the leader in time'));
      });
    });
  }

  status(): DatabaseStatus {
    return this.#parts.status();
  }

  transferLeadership(to: NodeId | null, timeoutMs: number): Promise<void> {
    return this.#asked((done) => {
      this.#parts.transfers.transfer(to, timeoutMs, done);
    });
  }

  remove(id: NodeId, timeoutMs: number): Promise<void> {
    return this.#asked((done) => {
      this.#parts.requests.remove(id, timeoutMs, done);
    });
  }

  verify(request: VerifyRequest): Promise<Verified> {
    return new Promise((resolve, reject) => {
      this.#parts.verification.verify(this.#config().members, request, { resolve, reject });
    });
  }

  async backup(request: BackupRequest, epoch = 0): Promise<Backup> {
    const { content, level, timeoutMs, caller } = request;
    checkBackup(content);
    this.#checkHasData();
    const read = { ...NO_BOUNDS, work: ONLY_WAIT, level, timeoutMs, forward: false } as const;
    // Run an empty read first. It waits until the local data meets the consistency level.
    const { servedBy } = await this.query(caller === undefined ? read : { ...read, caller }, epoch);
    return { ...(await beginBackup(this.#parts.backup, request)), servedBy };
  }

  async pull(request: PullRequest, epoch = 0): Promise<PageUpdate> {
    this.#checkHasData();
    const read = { ...NO_BOUNDS, work: ONLY_WAIT, timeoutMs: request.timeoutMs, forward: false };
    // The replica may come from a node that is ahead of this one.
    await this.query({ ...read, level: 'linearizable' }, epoch);
    return this.#parts.pull(request, epoch);
  }

  changes(request: ChangesRequest, epoch = 0): Promise<HistoryPart> {
    return this.#parts.changes.read(request, epoch);
  }

  async copy(path: string, epoch: number, gap = 0): Promise<Index> {
    const { machine } = this.#parts;
    await this.caughtUp(COPY_MS);
    if (epoch !== (machine.header?.epoch ?? 0)) throw moved();
    return new Promise((resolve, reject) => {
      machine.copy(path, gap, (outcome) => {
        if (outcome.ok) resolve(outcome.index);
        else reject(new QuorliteError('not-ready', `Cannot copy the database: ${outcome.reason}`));
      });
    });
  }

  /** Tries to write a checkpoint. Returns the last log index known to be in the database file. */
  checkpoint(): Promise<number> {
    const { replica, trailingBytes } = this.#parts;
    return new Promise((resolve) => {
      replica.compact(trailingBytes, (_compacted, durable) => resolve(durable));
    });
  }

  compact(): Promise<boolean> {
    const { replica, trailingBytes } = this.#parts;
    return new Promise((resolve) => {
      replica.compact(trailingBytes, resolve);
    });
  }

  #readOnArrival(request: ReadRequest, settle: Settle<WrittenReply>, epoch: number): void {
    const reject = (error: QuorliteError): void => {
      const isLate = error.code === 'no-leader' && this.#awaitsCopy();
      settle.reject(isLate ? new QuorliteError('not-ready', `store not ready: ${NO_COPY}`) : error);
    };
    this.#parts.reads.read({ ...request, level: 'linearizable' }, { ...settle, reject }, epoch);
  }

  /** Whether this node's data is empty, incomplete or of an earlier stay. */
  #awaitsCopy(): boolean {
    const { replica, self, isPlaced } = this.#parts;
    if (this.#hasCopy || replica.isChain || replica.isWitness) return false;
    // The agent knows by itself whether its catalog is current.
    if (replica.group === CLUSTER_GROUP) return false;
    const { config, configIndex, commit, recovering } = replica.raft.status();
    const isMember = config.members.some(({ incarnation }) => incarnation === self().incarnation);
    // The first entry only lists the founders, whose empty database is a true state.
    const joinedAt = configIndex > 1 ? Math.min(configIndex, commit) : 0;
    this.#hasCopy = isMember && !recovering && replica.applied >= joinedAt;
    if (this.#hasCopy) return false;
    if (isPlaced()) return true;
    // A node that has lost only log entries still has an earlier state.
    return !recovering || replica.applied === 0;
  }

  #checkHasData(): void {
    if (this.#parts.replica.isWitness) throw noData(this.leader());
    if (this.#parts.replica.isOutside) throw outsideChain(this.#parts.replica);
  }

  #asked(ask: (done: (error: string | null) => void) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      ask((error) => {
        if (error === null) resolve();
        else reject(decodeError(error, 'membership'));
      });
    });
  }

  #config(): Config {
    return this.#parts.replica.core.config;
  }

  /** Validates a client request and runs it, unless pending requests would use too much memory. */
  #answer(work: Work, run: (settle: Settle<WrittenReply>) => void): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const bytes = Math.max(0, checkWork(work) - UNCOUNTED_BYTES);
      if (bytes > 0 && this.#bytes + bytes > memoryShare('pending')) {
        const text = `too many large requests are in progress (${this.#bytes} bytes in total)`;
        throw new QuorliteError('overloaded', `${text}, try again later`);
      }
      this.#bytes += bytes;
      run({
        resolve: ({ body, index, servedBy, transaction }) => {
          this.#bytes -= bytes;
          const reply = { body, index, transaction, servedBy: this.#clientAddressOf(servedBy) };
          resolve(work.session === undefined ? reply : { ...reply, ...takeSession(body) });
        },
        reject: (error) => {
          this.#bytes -= bytes;
          reject(error);
        },
      });
    });
  }

  /** Calls `done` once, when the next entry is applied. */
  whenNewer(done: () => void): void {
    const { replica } = this.#parts;
    replica.whenApplied(replica.applied + 1, done);
  }

  #clientAddressOf(id: NodeId | null): string {
    const { self, cluster } = this.#parts;
    if (id === null) return self().clientAddress;
    return cluster().members.find((member) => member.id === id)?.clientAddress ?? '';
  }

  #views(): readonly NodeView[] {
    const { self, version, replica, connected, cluster } = this.#parts;
    const own = self().id;
    const { voters, votersOutgoing, members: holders } = this.#config();
    const hasCopy = ({ id }: Member): boolean => holders.some((one) => one.id === id);
    const members = this.#parts.isPlaced() ? cluster().members.filter(hasCopy) : cluster().members;
    const peers = new Map(connected().map((peer) => [peer.id, peer]));
    return members.map(({ id, clientAddress, peerAddress, role }) => ({
      id,
      clientAddress,
      peerAddress,
      voter: voters.includes(id) || votersOutgoing.includes(id),
      ...(role === 'witness' && { witness: true }),
      leader: replica.leadership.leader === id,
      reachable: id === own || peers.has(id),
      version: id === own ? version : (peers.get(id)?.version ?? ''),
      roundTripMs: 0,
      error: id === own || peers.has(id) ? '' : this.#absenceAt(peerAddress),
    }));
  }

  #absenceAt(address: string): string {
    const refusal = this.#parts.refusalAt(address);
    return refusal === null ? 'not connected' : `handshake refused: ${refusal}`;
  }

  #measure(view: NodeView, timeoutMs: number): Promise<NodeView> {
    const { clock, rpc, replica, self } = this.#parts;
    if (view.id === self().id) return Promise.resolve({ ...view, appliedIndex: replica.applied });
    if (!view.reachable) return Promise.resolve(view);
    const startedAt = clock.now();
    return new Promise((resolve) => {
      rpc.ask({ to: view.id, topic: TOPIC.ping, body: NO_BYTES, timeoutMs }, (answer) => {
        const roundTripMs = clock.now() - startedAt;
        if (answer.kind === 'answered')
          resolve({ ...view, roundTripMs, ...decodePong(answer.body) });
        else resolve({ ...view, reachable: false, error: answer.reason });
      });
    });
  }
}

/** Starts a backup of the locally committed data. */
export type BackUp = DatabaseMachine['backup'];

/**
 * Starts a backup, and resolves once its first chunk is ready. Later errors are emitted by the
 * returned stream.
 */
async function beginBackup(
  backUp: BackUp,
  { content, caller }: BackupRequest,
): Promise<Omit<Backup, 'servedBy'>> {
  const { index, pieces: source, end } = backUp(content);
  caller?.onDisconnect(end);
  const pieces = Readable.from(source);
  pieces.once('close', end);
  await once(pieces, 'readable');
  return { index, pieces };
}
