import { isDeepStrictEqual } from 'node:util';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { WaitingCaller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Histogram } from '../../base/pure/histogram.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import { READ_LEVELS } from '../../base/pure/read-level.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import type { Respond, Rpc } from '../../replication/peer/rpc.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { OPEN_MARK } from '../../sqlite/request/session-state.ts';
import type { TableRights } from '../../sqlite/request/table-rights.ts';
import type { KeptState } from '../machine/queries.ts';
import { moved } from '../state/failure.ts';
import {
  ANSWER_MS,
  decodeForwardedRead,
  decodeForwardedReply,
  encodeForwardedRead,
  encodeForwardedReply,
} from './forward.ts';
import { outsideChain } from './no-data.ts';
import { OpenRead } from './open-read.ts';
import {
  type HeldTransaction,
  nodeOf,
  OpenTransactions,
  transactionEnded,
  type TransactionLimits,
} from './open-transactions.ts';
import {
  damagedHere,
  errorOf,
  isLeaderChanging,
  sickDisk,
  stopping,
  unconfirmed,
  unknownLevel,
} from './outcome-errors.ts';
import type { ReadEngine } from './read-engine.ts';
import { NO_BOUNDS, type ReadRequest } from './request.ts';
import { forwardedReadError, otherReader } from './sick-disk.ts';
import { rejectIfOverloaded, tryAgain } from './waiting.ts';
import type { WriteBarrier } from './write-barrier.ts';
import type { WrittenReply } from './write.ts';

/**
 * Maximum wait for a read's `minIndex` to be applied. A longer wait means that the node is
 * disconnected or the index is invalid.
 */
const MIN_INDEX_WAIT_MS = 30_000;

/** A read transaction's snapshot, and the permissions its client had when the transaction began. */
interface ReadTransaction {
  readonly kept: KeptState;
  readonly rights: TableRights | undefined;
}

/** A read's overall deadline, and its deadline for finding a node that can answer. */
interface Deadlines {
  readonly deadline: number;
  readonly leaderDeadline: number;
}

/**
 * Read transactions need snapshots, and the number of snapshots is limited. Clients that are
 * restricted to certain tables may use only this fraction of the limit, so that they cannot lock
 * out other clients.
 */
const SHARE_WITH_RIGHTS = 0.5;

/** The settings and dependencies of `ReadService`. */
export interface ReadsOptions {
  readonly self: () => NodeId;
  readonly random: Random;
  readonly limits: TransactionLimits;
  readonly replica: Replica;
  readonly engine: ReadEngine;
  readonly rpc: Rpc;
  readonly clock: Clock;
  /** How long to look for a leader before giving up. */
  readonly leaderWaitMs: number;
  /** Records the duration of each read executed on this node. */
  readonly durations: Histogram;
  /** Whether another node's disk is known to be sick. */
  readonly isSick?: (id: NodeId) => boolean;
  readonly usage?: Usage | undefined;
  readonly barrier?: WriteBarrier | undefined;
  /** Returns the milliseconds since the last contact with a leader. */
  leaderContactAgeMs(): number;
}

/** Serves reads at the requested consistency level, locally or through the leader. */
export class ReadService {
  readonly #options: ReadsOptions;
  readonly #kept: OpenTransactions<ReadTransaction>;
  /** This node has applied every entry that was committed before this time. */
  #completeMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReadsOptions) {
    this.#options = options;
    this.#kept = new OpenTransactions({
      ...options,
      kind: 'read',
      abandon: ({ kept }) => {
        kept.release();
      },
    });
    options.rpc.handle(TOPIC.read, (_from, body, answer) => this.#onForwarded(body, answer));
  }

  /** Runs a read, cancelling it if the client disconnects. `settle` is called exactly once. */
  read(request: ReadRequest, settle: Settle<WrittenReply>, epoch = 0): void {
    const open = new OpenRead(settle, epoch);
    this.#begin(request, open);
    if (open.isOver) return;
    request.caller?.onDisconnect(() => {
      open.giveUp();
    });
  }

  #begin(request: ReadRequest, open: OpenRead): void {
    if (request.transaction !== undefined) {
      this.#continueTransaction(request, request.transaction, open);
      return;
    }
    const { replica } = this.#options;
    const isTooOld = request.minIndex > replica.applied;
    if (isTooOld && !replica.isOutside && !replica.isLeftBehind) {
      this.#whenNewEnough(request, open);
      return;
    }
    const now = this.#options.clock.now();
    const deadline = now + request.timeoutMs;
    const leaderDeadline = now + this.#options.leaderWaitMs;
    if (replica.isWitness || replica.isOutside) {
      // This node has no data, so it forwards the read. A read at consistency level `none` may
      // limit how stale its data can be, but that limit is not forwarded. So ask for `linearizable`
      // instead, which never returns stale data.
      const level = request.level === 'none' ? 'linearizable' : request.level;
      this.#onLeader({ ...request, level }, deadline, leaderDeadline, open);
      return;
    }
    // A node with a sick disk hears the leader, but its data may stand still.
    if (replica.isLeftBehind && request.level === 'none' && (isTooOld || request.freshnessMs > 0)) {
      this.#linearizable(request, deadline, open);
      return;
    }
    if (request.level === 'none') this.#stale(request, deadline, open);
    else if (request.level === 'linearizable') this.#linearizable(request, deadline, open);
    else if (READ_LEVELS.includes(request.level))
      this.#onLeader(request, deadline, leaderDeadline, open);
    else open.reject(unknownLevel(request.level));
  }

  /** Continues a read transaction on the node that holds it. */
  #continueTransaction(request: ReadRequest, name: string, open: OpenRead): void {
    const { clock } = this.#options;
    const self = this.#options.self();
    const deadline = clock.now() + request.timeoutMs;
    const node = nodeOf(name, self);
    if (node !== self && request.forward) {
      this.#forward(node, request, { deadline, leaderDeadline: deadline }, open);
      return;
    }
    const held = this.#kept.take(name);
    if (held instanceof QuorliteError) {
      if (request.mayStayOpen !== true) this.#kept.abandon(name);
      open.reject(held);
    } else if (!isDeepStrictEqual(held.state.rights, request.work.rights)) {
      // The client's table permissions have changed, so end the transaction. The new permissions
      // use current table names, which may refer to different tables in the transaction's snapshot.
      this.#endTransaction(held);
      open.reject(transactionEnded('the permissions of the client have changed'));
    } else
      this.#answer(request, { deadline: Math.min(deadline, held.endsAt), index: 0 }, held, open);
  }

  /** Waits until `minIndex` is applied on this node, then starts the read. */
  #whenNewEnough(request: ReadRequest, open: OpenRead): void {
    const { replica, clock } = this.#options;
    if (rejectIfOverloaded(replica, open)) return;
    const { minIndex, timeoutMs } = request;
    const deadline = clock.now() + timeoutMs;
    const endWait = replica.whenApplied(minIndex, () => {
      timer.cancel();
      const leftMs = Math.max(1, deadline - clock.now());
      if (replica.applied < minIndex) open.reject(stopping());
      else this.#begin({ ...request, timeoutMs: leftMs }, open);
    });
    open.endWait = () => {
      endWait();
      timer.cancel();
    };
    const timer = clock.after(Math.min(timeoutMs, MIN_INDEX_WAIT_MS), () => {
      endWait();
      const text =
        'stale read: this node has applied log entry ' +
        `${replica.applied}, but not yet ${minIndex}`;
      open.reject(new QuorliteError('stale-read', text));
    });
  }

  #stale(request: ReadRequest, deadline: number, open: OpenRead): void {
    const { freshnessMs: bound, isFreshnessStrict, maxLag } = request;
    const { replica } = this.#options;
    if (maxLag !== undefined && !replica.isWithin(maxLag)) {
      this.#linearizable({ ...request, level: 'linearizable' }, deadline, open);
      return;
    }
    // Under Raft, reject the read if the leader has been silent for more than `bound` ms. Chain
    // replication has no leader heartbeats. For a chain, `bound` limits the age of the data.
    if (bound > 0 && !replica.isChain && this.#options.leaderContactAgeMs() > bound) {
      open.reject(new QuorliteError('stale-read', 'stale read'));
      return;
    }
    if (bound > 0 && (isFreshnessStrict || replica.isChain)) this.#fresh(request, deadline, open);
    else this.#local(request, deadline, 0, open);
  }

  /** Runs a read that must see every write committed at least `freshnessMs` ago. */
  #fresh(request: ReadRequest, deadline: number, open: OpenRead): void {
    const { clock, replica, leaderWaitMs } = this.#options;
    const now = clock.now();
    if (now - this.#completeMs <= request.freshnessMs) {
      this.#local(request, deadline, 0, open);
      return;
    }
    if (rejectIfOverloaded(replica, open)) return;
    open.endWait = replica.read(Math.min(deadline, now + leaderWaitMs), ({ kind }) => {
      if (kind === 'ready') {
        this.#completeMs = Math.max(this.#completeMs, now);
        this.#local(request, deadline, 0, open);
      } else open.reject(new QuorliteError('stale-read', 'stale read'));
    });
  }

  #linearizable(request: ReadRequest, deadline: number, open: OpenRead): void {
    const { clock, replica } = this.#options;
    if (replica.isLeftBehind) {
      this.#avoidSickDisk({ ...request, level: 'linearizable' }, deadline, open);
      return;
    }
    if (rejectIfOverloaded(this.#options.replica, open)) return;
    const { confirmMs } = request;
    const until = confirmMs === undefined ? deadline : Math.min(deadline, clock.now() + confirmMs);
    open.endWait = replica.read(until, (outcome) => {
      switch (outcome.kind) {
        case 'ready':
          this.#local(request, deadline, outcome.index, open);
          return;
        case 'timeout':
          if (replica.isLeftBehind && !open.isOver && clock.now() < deadline)
            this.#linearizable(request, deadline, open);
          else open.reject(unconfirmed(replica));
          return;
        case 'outside':
          if (!open.isOver) this.#onLeader(request, deadline, deadline, open);
          return;
        case 'stopping':
          open.reject(stopping());
      }
    });
  }

  #avoidSickDisk(request: ReadRequest, deadline: number, open: OpenRead): void {
    const other = otherReader(this.#options);
    if (!request.forward) open.reject(sickDisk());
    else if (other === null) this.#wait(request, deadline, deadline, open);
    else this.#forward(other, request, { deadline, leaderDeadline: deadline }, open);
  }

  #onLeader(request: ReadRequest, deadline: number, leaderDeadline: number, open: OpenRead): void {
    const { replica } = this.#options;
    if (replica.isChain && request.level !== 'strong') {
      this.#onMember({ ...request, level: 'linearizable' }, { deadline, leaderDeadline }, open);
      return;
    }
    if (replica.isLeader) {
      // A witness has no data, and leads only until another node has caught up.
      if (replica.isWitness) this.#wait(request, deadline, leaderDeadline, open);
      else if (replica.isLeftBehind && replica.isChain) open.reject(sickDisk());
      else if (request.level === 'strong') this.#strong(request, deadline, leaderDeadline, open);
      else if (request.level === 'linearizable' && replica.isReady)
        this.#linearizable(request, deadline, open);
      // A new leader may not have applied all acknowledged writes yet, so wait for `isReady`.
      else if (replica.isReady) this.#local(request, deadline, 0, open);
      else this.#wait(request, deadline, leaderDeadline, open);
      return;
    }
    const { leader } = replica.leadership;
    if (!request.forward) {
      open.reject(new QuorliteError('not-leader', 'Cannot read here: this node is not the leader'));
    } else if (leader === null) {
      this.#wait(request, deadline, leaderDeadline, open);
    } else {
      this.#forward(leader, request, { deadline, leaderDeadline }, open);
    }
  }

  /**
   * Runs a read under chain replication. If this node is in the replication chain, it reads its own
   * data. Otherwise it forwards the read to a random node of the chain.
   */
  #onMember(request: ReadRequest, until: Deadlines, open: OpenRead): void {
    const { replica } = this.#options;
    const member = replica.isOutside ? otherReader(this.#options) : null;
    if (member === null) this.#linearizable(request, until.deadline, open);
    else if (request.forward) this.#forward(member, request, until, open);
    else open.reject(new QuorliteError('not-leader', outsideChain(replica).message));
  }

  #strong(request: ReadRequest, deadline: number, leaderDeadline: number, open: OpenRead): void {
    const { replica, barrier } = this.#options;
    // Even an entry without changes gives the log a digest that no other copy of it has.
    if (barrier?.isOpen === false && !replica.isChain)
      return this.#linearizable(request, deadline, open);
    replica.propose({
      run: null,
      deadline,
      done: (outcome) => {
        if (outcome.kind === 'applied') this.#local(request, deadline, outcome.index, open);
        else if (isLeaderChanging(outcome) && request.forward)
          this.#wait(request, deadline, leaderDeadline, open);
        else if (outcome.kind !== 'refused') open.reject(unconfirmed(replica));
        else if (outcome.reason !== 'disk-full' || replica.isChain) open.reject(errorOf(outcome));
        // Raft gives the same guarantee without an entry. A chain would have to rely on clocks.
        else if (!open.isOver) this.#linearizable(request, deadline, open);
      },
    });
  }

  #forward(leader: NodeId, request: ReadRequest, until: Deadlines, open: OpenRead): void {
    const { clock, rpc, replica } = this.#options;
    const timeoutMs = Math.max(1, Math.ceil(until.deadline - clock.now()));
    const [{ transaction = null, mayStayOpen = false }, { epoch }] = [request, open];
    // Pass `minIndex` on if this node has not applied that log entry. This happens when the node is
    // not a member of the replication chain: it receives no entries, so it cannot wait for one.
    const minIndex = request.minIndex > replica.applied ? request.minIndex : 0;
    const forwarded = { ...request, timeoutMs, transaction, mayStayOpen, minIndex, epoch };
    const body = encodeForwardedRead(forwarded);
    const question = { to: leader, topic: TOPIC.read, body, timeoutMs: timeoutMs + ANSWER_MS };
    open.endWait = rpc.ask(question, (answer) => {
      if (open.isOver) return;
      if (answer.kind !== 'answered') {
        // A standalone read can be retried elsewhere. A read in a transaction cannot, because the
        // transaction exists only on the unreachable node.
        if (transaction !== null)
          open.reject(transactionEnded(`the transaction's node, ${leader}, cannot be reached`));
        else this.#wait(request, until.deadline, until.leaderDeadline, open);
        return;
      }
      if (answer.error !== null) {
        const error = decodeError(answer.error, 'no-leader');
        if (error.code === 'not-leader')
          this.#wait(request, until.deadline, until.leaderDeadline, open);
        else open.reject(error);
        return;
      }
      const reply = decodeForwardedReply(answer.body, forwarded);
      if (reply !== null) open.resolve({ ...reply, servedBy: leader });
      else open.reject(new QuorliteError('no-leader', 'Malformed response from the leader'));
    });
  }

  #wait(request: ReadRequest, deadline: number, leaderDeadline: number, open: OpenRead): void {
    const { replica, clock } = this.#options;
    const now = clock.now();
    if (replica.isClosed || now >= deadline || (now >= leaderDeadline && !replica.isWaking())) {
      if (replica.isClosed) open.reject(stopping());
      else if (replica.isOutside) open.reject(outsideChain(replica));
      else open.reject(new QuorliteError('no-leader', 'leader not found'));
      return;
    }
    if (rejectIfOverloaded(this.#options.replica, open)) return;
    open.endWait = tryAgain(this.#options, () => {
      this.#onLeader(request, deadline, leaderDeadline, open);
    });
  }

  #local(request: ReadRequest, deadline: number, index: number, open: OpenRead): void {
    const { replica, engine } = this.#options;
    if (open.isOver) return;
    if (replica.damaged) {
      open.reject(damagedHere());
      return;
    }
    // Another database may have taken the name, and receive all new writes. With chain replication,
    // this node then cannot tell how stale its data is, so it also rejects reads that limit that.
    const isBounded = replica.isChain && (request.freshnessMs > 0 || request.maxLag !== undefined);
    if (!engine.accepts(open.epoch, request.level === 'none' && !isBounded)) {
      open.reject(moved());
      return;
    }
    let held: HeldTransaction<ReadTransaction> | null = null;
    if (request.mayStayOpen === true) {
      try {
        const { rights } = request.work;
        const kept = engine.keep(rights === undefined ? 1 : SHARE_WITH_RIGHTS);
        held = this.#kept.begin({ kept, rights });
      } catch (error) {
        open.reject(QuorliteError.from(error, 'overloaded'));
        return;
      }
    }
    this.#answer(request, { deadline, index }, held, open);
  }

  #answer(
    { work, statementTimeoutMs, channel, mayStayOpen = false }: ReadRequest,
    { deadline, index }: { readonly deadline: number; readonly index: number },
    held: HeldTransaction<ReadTransaction> | null,
    open: OpenRead,
  ): void {
    const { clock, engine, durations } = this.#options;
    const since = clock.now();
    const timeoutMs = Math.max(1, deadline - since);
    open.endWait = engine.query(
      { work, statementTimeoutMs, timeoutMs, channel, at: held?.state.kept ?? null },
      {
        resolve: (results) => {
          durations.observe(clock.now() - since);
          const isMarked = work.isInside !== undefined && results[0] === OPEN_MARK;
          const body = isMarked ? results.subarray(1) : results;
          const staysOpen =
            held !== null && mayStayOpen && (isMarked || work.isInside === undefined);
          if (!staysOpen) this.#endTransaction(held);
          const transaction = staysOpen ? this.#kept.keep(held) : null;
          open.resolve({ body, index, transaction, servedBy: null });
        },
        reject: (error) => {
          this.#endTransaction(held);
          open.reject(error);
        },
      },
    );
  }

  /** Ends a read transaction and releases its snapshot. */
  #endTransaction(held: HeldTransaction<ReadTransaction> | null): void {
    if (held === null) return;
    this.#kept.end(held, 'an earlier request ended the transaction');
    held.state.kept.release();
  }

  #onForwarded(body: Uint8Array, answer: Respond): (() => void) | undefined {
    const forwarded = decodeForwardedRead(body);
    if (forwarded instanceof QuorliteError) {
      answer(encodeError(forwarded), NO_BYTES);
      return undefined;
    }
    const caller = new WaitingCaller();
    const { transaction, epoch, ...request } = forwarded;
    const goesOn = transaction === null ? {} : { transaction };
    this.read(
      { ...NO_BOUNDS, ...request, ...goesOn, forward: false, caller },
      {
        resolve: (reply) => {
          answer(null, encodeForwardedReply(reply, forwarded));
        },
        reject: (error) => {
          answer(encodeError(forwardedReadError(this.#options.replica, error)), NO_BYTES);
        },
      },
      epoch,
    );
    return () => {
      caller.leave();
    };
  }
}
