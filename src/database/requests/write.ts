import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { type Caller, WaitingCaller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Random } from '../../base/pure/prng.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { Respond, Rpc } from '../../replication/peer/rpc.ts';
import type { ProposalOutcome } from '../../replication/replica/outcome.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { Work } from '../../sqlite/request/command.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { onlyControl } from '../../sqlite/text/control.ts';
import { ROLLBACK } from '../state/long-work.ts';
import {
  ANSWER_MS,
  decodeForwardedReply,
  decodeForwardedWrite,
  encodeForwardedReply,
  encodeForwardedWrite,
  type ForwardedReply,
} from './forward.ts';
import type { DatabaseEngine } from './no-data.ts';
import {
  type HeldTransaction,
  nodeOf,
  OpenTransactions,
  transactionEnded,
  type TransactionLimits,
} from './open-transactions.ts';
import {
  errorOf,
  isLeaderChanging,
  notLeader,
  sickDisk,
  unknownOutcome,
  voterIsFull,
} from './outcome-errors.ts';
import { rejectIfOverloaded, tryAgain } from './waiting.ts';
import { WriteBarrier } from './write-barrier.ts';

const COMMIT_LOST =
  'the transaction was rolled back, because its leader was lost or too slow. ' +
  'Nothing was committed, so you can run it again';

/** A write to be executed on the leader. */
export interface OutgoingWrite {
  readonly work: Work;
  readonly deadline: number;
  /** The write fails with `no-leader` if no leader is found by this time. */
  readonly leaderDeadline: number;
  readonly forward: boolean;
  /** The token of the transaction to continue, or null. */
  readonly transaction: string | null;
  /** Whether the write may leave a transaction open. */
  readonly mayStayOpen: boolean;
  /** The idempotency key. If null, a repeated request is executed again. */
  readonly key: RequestKey | null;
  /** For chain replication: reply once the first node has the write on disk, before the commit. */
  readonly isEarly?: boolean;
  /** See `Header.epoch`. Default: 0. */
  readonly epoch?: number | undefined;
  /** Notifies this write if its client disconnects. */
  readonly caller?: Caller | undefined;
}

type Applied = Extract<ProposalOutcome, { kind: 'applied' }>;

/** Timeout for rolling back an abandoned transaction. While it is open, other writes must wait. */
const ROLLBACK_MS = 10_000;

/** The result of a request, and the node that executed it. */
export interface WrittenReply extends ForwardedReply {
  /** The node that executed the request; null for this node. */
  readonly servedBy: NodeId | null;
}

/**
 * Routes writes to the leader. A write without an idempotency key is retried only if it certainly
 * had no effect. A write with a key is retried until its outcome is known or it times out.
 */
export class WriteService {
  readonly #replica: Replica;
  readonly #rpc: Rpc;
  readonly #clock: Clock;
  readonly #machine: Pick<DatabaseEngine, 'execute' | 'fullDisk'>;
  readonly #barrier: WriteBarrier;
  readonly #refusalOf: (work: Work) => QuorliteError | null;
  readonly #expiryOf: (key: RequestKey) => QuorliteError | null;
  readonly #self: () => NodeId;
  readonly #open: OpenTransactions<symbol>;
  /** The transactions that have begun on a full disk. Each of their requests must fit it. */
  readonly #confined = new WeakSet<symbol>();

  constructor(options: {
    readonly self: () => NodeId;
    readonly replica: Replica;
    readonly rpc: Rpc;
    readonly clock: Clock;
    readonly random: Random;
    readonly machine: Pick<DatabaseEngine, 'execute' | 'fullDisk'>;
    /** Returns the error for a write that the leader must not start, or null. */
    readonly refusalOf?: (work: Work) => QuorliteError | null;
    /** Returns the error for a key whose client must begin a new session, or null. */
    readonly expiryOf?: (key: RequestKey) => QuorliteError | null;
    readonly barrier?: WriteBarrier | undefined;
    readonly limits: TransactionLimits;
  }) {
    this.#replica = options.replica;
    this.#rpc = options.rpc;
    this.#clock = options.clock;
    this.#machine = options.machine;
    this.#refusalOf = options.refusalOf ?? (() => null);
    this.#expiryOf = options.expiryOf ?? (() => null);
    this.#barrier = options.barrier ?? new WriteBarrier();
    this.#self = options.self;
    this.#open = new OpenTransactions({
      ...options,
      kind: 'write',
      abandon: (owner) => {
        this.#rollBack(owner);
      },
    });
    options.rpc.handle(TOPIC.propose, (_from, body, answer) => this.#onForwarded(body, answer));
  }

  /** Runs `write`; `settle` is called exactly once. */
  write(write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    if (write.transaction !== null) {
      this.#continueTransaction(write, write.transaction, settle);
      return;
    }
    if (this.#replica.isLeftBehind && this.#replica.isLeader && this.#replica.isChain) {
      // A node that has forwarded the write finds the chain's next head by itself.
      settle.reject(write.forward ? sickDisk() : notLeader());
      return;
    }
    if (this.#replica.isLeader) {
      this.#admit(write, settle);
      return;
    }
    const { leader } = this.#replica.leadership;
    if (!write.forward) {
      settle.reject(notLeader(leader));
    } else if (leader === null) {
      this.#wait(write, settle);
    } else {
      this.#forward(leader, write, settle);
    }
  }

  /** Proposes a write on the leader, unless it must wait or is refused. */
  #admit(write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    const delay = this.#barrier.delay();
    if (delay !== null) {
      void delay.then(() => this.write(write, settle));
      return;
    }
    const refusal = this.#barrier.refusal() ?? this.#refusalOf(write.work);
    if (refusal === null) this.#propose(write, settle);
    else settle.reject(refusal);
  }

  #propose(write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    const { work, deadline, isEarly } = write;
    const owner = write.mayStayOpen ? Symbol('transaction') : undefined;
    this.#replica.propose({
      run: () => this.#machine.execute(work, deadline, write),
      fitsFullDisk: () => {
        if (owner !== undefined) this.#confined.add(owner);
        return this.#fitsFullDisk(write);
      },
      owner,
      isEarly,
      deadline,
      done: (outcome) => {
        if (outcome.kind === 'applied') {
          const isOver = owner === undefined || (outcome.transaction ?? 'none') === 'none';
          const isEndless = work.isScript ?? work.isPages;
          const token = isOver ? null : this.#keep(this.#open.begin(owner, isEndless), outcome);
          settle.resolve(replyOf(outcome, token));
          return;
        }
        if (owner !== undefined) this.#rollBack(owner);
        if (isLeaderChanging(outcome) && write.forward) this.#wait(write, settle);
        else this.#fail(write, this.#errorOf(outcome), settle);
      },
    });
  }

  /** Names the node whose disk is full, if that is not the leader. */
  #errorOf(outcome: Parameters<typeof errorOf>[0]): QuorliteError {
    const isFull = outcome.kind === 'refused' && outcome.reason === 'disk-full';
    const voter = isFull ? (this.#machine.fullDisk?.fullVoter ?? null) : null;
    return voter === null ? errorOf(outcome) : voterIsFull(voter);
  }

  #fitsFullDisk({ work, mayStayOpen }: OutgoingWrite): boolean {
    return this.#machine.fullDisk?.admits(work, mayStayOpen) === true;
  }

  /** Continues a transaction on the node that holds it. */
  #continueTransaction(write: OutgoingWrite, token: string, settle: Settle<WrittenReply>): void {
    const self = this.#self();
    const node = nodeOf(token, self);
    if (node !== self && write.forward) {
      this.#forward(node, write, settle);
      return;
    }
    const expiry = write.key === null ? null : this.#expiryOf(write.key);
    if (expiry !== null && this.#open.awaits(token)) {
      // The transaction stays open, and the client repeats the request with a new key.
      settle.reject(expiry);
      return;
    }
    const held = this.#open.take(token);
    if (held instanceof QuorliteError) {
      // Each reply gives the client a new transaction token, so a client that missed a reply has an
      // outdated token. Roll back on that client's request even though its token is outdated.
      if (isRollback(write.work)) this.#open.abandon(token);
      this.#lookUpOutcome(write, held, settle);
      return;
    }
    const lacksSpace = this.#confined.has(held.state) && !this.#fitsFullDisk(write);
    const refusal = lacksSpace
      ? this.#errorOf({ kind: 'refused', reason: 'disk-full', leader: null })
      : (this.#barrier.refusal() ?? this.#refusalOf(write.work));
    if (refusal !== null) {
      this.#open.end(held, 'the previous request in the transaction failed');
      this.#rollBack(held.state);
      settle.reject(refusal);
      return;
    }
    const deadline = Math.min(write.deadline, held.endsAt);
    this.#replica.resume({
      run: () => this.#machine.execute(write.work, deadline, write),
      owner: held.state,
      isEarly: write.isEarly,
      deadline,
      done: (outcome) => {
        if (outcome.kind === 'applied') {
          settle.resolve(replyOf(outcome, this.#keep(held, outcome)));
          return;
        }
        this.#open.end(held, 'the previous request in the transaction failed');
        this.#rollBack(held.state);
        this.#lookUpOutcome(write, errorOf(outcome), settle);
      },
    });
  }

  /**
   * Handles a request on an ended transaction. If the request has an idempotency key, asks the
   * leader whether an earlier attempt committed.
   */
  #lookUpOutcome(write: OutgoingWrite, error: QuorliteError, settle: Settle<WrittenReply>): void {
    if (write.key === null || !write.forward) {
      settle.reject(error);
      return;
    }
    const work = { ...write.work, statements: [] };
    const leaderDeadline = write.deadline;
    // Set `isEarly` to false, so that the reply comes only after this lookup has committed.
    // Otherwise, an outdated head (first node) of a replication chain could reply on its own, and
    // report a rollback for a transaction that the new head has committed.
    this.write(
      { ...write, work, transaction: null, leaderDeadline, isEarly: false },
      {
        resolve: (reply) => {
          // The request above has the original idempotency key but no statements. If an earlier
          // attempt committed, the reply is that attempt's result. An empty reply means that none
          // did. None can commit later either, because the key now counts as used.
          if (reply.body.length > 0) settle.resolve(reply);
          else if (['transaction-ended', 'disk-full'].includes(error.code)) settle.reject(error);
          else settle.reject(transactionEnded(COMMIT_LOST));
        },
        reject: (cause) => {
          const text = `cannot find out whether the transaction was committed (${cause.message})`;
          const isKnown = cause.code === 'invalid-request' || cause.code === 'already-done';
          settle.reject(isKnown ? cause : unknownOutcome(text));
        },
      },
    );
  }

  /**
   * Returns the token that identifies the transaction in the client's next request. Returns null if
   * the client has committed or rolled back the transaction.
   */
  #keep(held: HeldTransaction<symbol>, { transaction }: Applied): string | null {
    switch (must(transaction, () => 'A request of a transaction was not exclusive')) {
      case 'none':
        this.#open.end(held, 'an earlier request ended the transaction');
        return null;
      case 'open':
        return this.#open.keep(held);
      case 'lost':
        return this.#open.end(held, 'a failed request caused the transaction to roll back');
    }
  }

  /** Rolls back an abandoned transaction if it is still open. */
  #rollBack(owner: symbol): void {
    const deadline = this.#clock.now() + ROLLBACK_MS;
    this.#replica.resume({
      run: () => this.#machine.execute(ROLLBACK, deadline, { mayStayOpen: true, key: null }),
      owner,
      deadline,
      done: () => {},
    });
  }

  #forward(leader: NodeId, write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    const { transaction } = write;
    const timeoutMs = Math.max(1, Math.ceil(write.deadline - this.#clock.now()));
    const body = encodeForwardedWrite({ ...write, timeoutMs });
    const question = { to: leader, topic: TOPIC.propose, body, timeoutMs: timeoutMs + ANSWER_MS };
    const leave = this.#rpc.ask(question, (answer) => {
      if (answer.kind === 'not-sent') {
        const ended = transactionEnded(`the transaction's node, ${leader}, cannot be reached`);
        if (transaction === null) this.#wait(write, settle);
        else this.#lookUpOutcome(write, ended, settle);
      } else if (answer.kind === 'lost') {
        const error = unknownOutcome(`the leader ${leader} did not answer (${answer.reason})`);
        this.#fail(write, error, settle);
      } else if (answer.error === null) {
        const reply = decodeForwardedReply(answer.body, write);
        if (reply === null)
          settle.reject(unknownOutcome('the response of the leader is malformed'));
        else settle.resolve({ ...reply, servedBy: leader });
      } else {
        const error = decodeError(answer.error, 'unknown-outcome');
        if (error.code === 'not-leader' || error.code === 'no-leader') this.#wait(write, settle);
        else this.#fail(write, error, settle);
      }
    });
    write.caller?.onDisconnect(leave);
  }

  /** Handles the failure of a submitted write: retries it if that is safe, otherwise rejects. */
  #fail(write: OutgoingWrite, error: QuorliteError, settle: Settle<WrittenReply>): void {
    if (error.code === 'forgotten') settle.reject(error);
    else if (write.transaction !== null) this.#lookUpOutcome(write, error, settle);
    // `unavailable`: the replication chain has too few nodes. Retry, since one may join soon.
    else if (error.code === 'unavailable' && write.forward) this.#wait(write, settle, error);
    else if (write.key === null || !write.forward) settle.reject(error);
    else if (error.code === 'superseded') this.#wait(write, settle);
    else if (error.code !== 'unknown-outcome') settle.reject(error);
    else {
      this.#wait(write, {
        resolve: (reply) => {
          settle.resolve(reply);
        },
        // Report the original `unknown-outcome` error. Even though the retry failed, the first
        // attempt may have been committed.
        reject: (later) => {
          settle.reject(later.code === 'already-done' ? later : error);
        },
      });
    }
  }

  /** Retries the write shortly, or rejects it if one of its deadlines has passed. */
  #wait(write: OutgoingWrite, settle: Settle<WrittenReply>, reason?: QuorliteError): void {
    if (this.#replica.isClosed) {
      settle.reject(errorOf({ kind: 'refused', reason: 'stopping', leader: null }));
      return;
    }
    const now = this.#clock.now();
    if (now >= write.deadline || (now >= write.leaderDeadline && !this.#replica.isWaking())) {
      settle.reject(reason ?? new QuorliteError('no-leader', 'leader not found'));
      return;
    }
    if (rejectIfOverloaded(this.#replica, settle)) return;
    tryAgain({ replica: this.#replica, clock: this.#clock }, () => {
      this.write(write, settle);
    });
  }

  #onForwarded(body: Uint8Array, answer: Respond): (() => void) | undefined {
    const forwarded = decodeForwardedWrite(body);
    if (forwarded instanceof QuorliteError) {
      answer(encodeError(forwarded), NO_BYTES);
      return undefined;
    }
    const caller = new WaitingCaller();
    const deadline = this.#clock.now() + forwarded.timeoutMs;
    this.write(
      { ...forwarded, deadline, leaderDeadline: deadline, forward: false, caller },
      {
        resolve: (reply) => {
          // Abort the transaction if the client disconnected, since nobody will receive its token.
          if (caller.isGone && reply.transaction !== null) this.#open.abandon(reply.transaction);
          answer(null, encodeForwardedReply(reply, forwarded));
        },
        reject: (error) => {
          answer(encodeError(error), NO_BYTES);
        },
      },
    );
    return () => {
      caller.leave();
    };
  }
}

function isRollback({ statements }: Work): boolean {
  const [first] = statements;
  return first !== undefined && statements.length === 1 && onlyControl(first) === 'rollback';
}

function replyOf({ index, result: body }: Applied, transaction: string | null): WrittenReply {
  return { index, body, transaction, servedBy: null };
}
