import { NO_BYTES } from '../base/bytes.ts';
import type { Clock } from '../base/clock.ts';
import { QuorliteError } from '../base/errors.ts';
import type { NodeId } from '../base/ids.ts';
import type { Random } from '../base/prng.ts';
import { type Reader, WaitingReader } from '../base/reader.ts';
import type { Settle } from '../base/settle.ts';
import type { Work } from '../command/command.ts';
import type { RequestKey } from '../command/request-key.ts';
import type { CommandTerms } from '../machine/machine.ts';
import { ROLLBACK } from '../machine/rollback.ts';
import type { ProposalOutcome } from '../replica/outcome.ts';
import type { Transaction } from '../replica/proposals.ts';
import type { Replica } from '../replica/replica.ts';
import { TOPIC } from '../replica/topics.ts';
import {
  ANSWER_MS,
  decodeError,
  decodeForwardedReply,
  decodeForwardedWrite,
  encodeError,
  encodeForwardedReply,
  encodeForwardedWrite,
  type ForwardedReply,
} from './forward.ts';
import {
  type HeldTransaction,
  nodeOf,
  OpenTransactions,
  transactionEnded,
  type TransactionLimits,
} from './open-transactions.ts';
import { errorOf, isPassing, notLeader, unknownOutcome } from './outcome-errors.ts';
import type { Ask, Questions } from './questions.ts';
import { tryAgain } from './try-again.ts';
import { refusesWait } from './waiting.ts';

/** Work on its way to the leader. */
export interface OutgoingWrite {
  readonly work: Work;
  readonly deadline: number;
  /** Until when to wait for somebody to lead before giving up with `no-leader`. */
  readonly leaderDeadline: number;
  readonly forward: boolean;
  /** The name of the transaction that it goes on with; null: none. */
  readonly transaction: string | null;
  /** It may leave a transaction open. */
  readonly mayStayOpen: boolean;
  /** Null: it is executed as often as it is handed over. */
  readonly key: RequestKey | null;
  /** See `Pending`. */
  readonly isEarly?: boolean;
  /** See `WriteRequest`. */
  readonly reader?: Reader | undefined;
}

/**
 * Executes work on the newest state; null: it takes long (see `Pending.run`). An error: its key
 * forbids to execute it.
 */
export type Execute = (
  work: Work,
  deadline: number,
  terms: CommandTerms,
) => Uint8Array | QuorliteError | null;

/** Time to end a transaction whose client has left: nothing else runs meanwhile. */
const ROLLBACK_MS = 10_000;

/** What came of a write. */
export interface WrittenReply extends ForwardedReply {
  /** The node that executed it; null: this one. */
  readonly servedBy: NodeId | null;
}

/**
 * Takes work to the leader, wherever it is. Without a key it is handed over at most once: as long
 * as nothing was handed over it may try again; once it was, the outcome is what the log says, or
 * unknown. With a key it is handed over until the outcome is known.
 */
export class Writes {
  readonly #replica: Replica;
  readonly #questions: Questions;
  readonly #clock: Clock;
  readonly #execute: Execute;
  readonly #self: () => NodeId;
  readonly #open: OpenTransactions<Transaction>;

  constructor(options: {
    readonly self: () => NodeId;
    readonly replica: Replica;
    readonly questions: Questions;
    readonly clock: Clock;
    readonly random: Random;
    readonly execute: Execute;
    readonly limits: TransactionLimits;
  }) {
    this.#replica = options.replica;
    this.#questions = options.questions;
    this.#clock = options.clock;
    this.#execute = options.execute;
    this.#self = options.self;
    this.#open = new OpenTransactions({
      ...options,
      kind: 'write',
      abandon: (transaction) => {
        this.#rollBack(transaction);
      },
    });
    options.questions.handle(TOPIC.propose, (_from, body, answer) =>
      this.#onForwarded(body, answer),
    );
  }

  /** Runs `write`; `settle` is called exactly once. */
  write(write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    if (write.transaction !== null) {
      this.#goOn(write, write.transaction, settle);
      return;
    }
    if (this.#replica.isLeader) {
      this.#propose(write, settle);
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

  #propose(write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    const { deadline, mayStayOpen } = write;
    const transaction: Transaction | null = mayStayOpen ? { state: 'none' } : null;
    const command = this.#commandOf(write, deadline);
    this.#replica.propose({
      run: command.run,
      isEarly: write.isEarly,
      deadline,
      ...(transaction === null ? {} : { transaction }),
      done: (outcome) => {
        if (command.refusal !== null) settle.reject(command.refusal);
        else if (outcome.kind === 'applied') {
          const isOver = transaction === null || transaction.state === 'none';
          const name = isOver ? null : this.#keep(this.#open.begin(transaction));
          settle.resolve(replyOf(outcome, name));
        } else {
          if (transaction !== null) this.#rollBack(transaction);
          if (isPassing(outcome) && write.forward) this.#wait(write, settle);
          else this.#fail(write, errorOf(outcome), settle);
        }
      },
    });
  }

  /** The next request of a transaction goes to the node that has it, and to no other. */
  #goOn(write: OutgoingWrite, name: string, settle: Settle<WrittenReply>): void {
    const self = this.#self();
    const node = nodeOf(name, self);
    if (node !== self && write.forward) {
      this.#forward(node, write, settle);
      return;
    }
    const held = this.#open.take(name);
    if (held instanceof QuorliteError) {
      // A client that lost a reply does not know the newest name, and can give it up all the same.
      if (isRollback(write.work)) this.#open.abandon(name);
      this.#recall(write, held, settle);
      return;
    }
    const deadline = Math.min(write.deadline, held.endsAt);
    const command = this.#commandOf(write, deadline);
    this.#replica.resume({
      run: command.run,
      isEarly: write.isEarly,
      deadline,
      transaction: held.state,
      done: (outcome) => {
        if (outcome.kind === 'applied' && !command.isDone) {
          settle.resolve(replyOf(outcome, this.#keep(held)));
          return;
        }
        this.#open.end(held, 'its last request failed');
        this.#rollBack(held.state);
        const error =
          outcome.kind === 'applied'
            ? transactionEnded('the key of the request was used before')
            : errorOf(outcome);
        this.#recall(write, error, settle);
      },
    });
  }

  /** A transaction is over. With a key its last request may have committed it: asks the leader. */
  #recall(write: OutgoingWrite, error: QuorliteError, settle: Settle<WrittenReply>): void {
    if (write.key === null || !write.forward) {
      settle.reject(error);
      return;
    }
    const work = { ...write.work, statements: [] };
    const leaderDeadline = write.deadline;
    this.write(
      { ...write, work, transaction: null, leaderDeadline },
      {
        resolve: (reply) => {
          // Without an earlier reply, the key is used up now: it cannot be committed any more.
          if (reply.body.length > 0) settle.resolve(reply);
          else settle.reject(transactionEnded('it is over, and nothing of it has happened'));
        },
        reject: (cause) => {
          const text = `the transaction is over, and nobody knows how: ${cause.message}`;
          const isKnown = cause.code === 'invalid-request' || cause.code === 'already-done';
          settle.reject(isKnown ? cause : unknownOutcome(text));
        },
      },
    );
  }

  /**
   * What the leader executes; `refusal` is set when the key of the request forbids that. `isDone`:
   * it needed no thread, which in a transaction means that it was not executed.
   */
  #commandOf(
    { work, key, mayStayOpen, reader }: OutgoingWrite,
    deadline: number,
  ): { readonly run: () => Uint8Array | null; refusal: QuorliteError | null; isDone: boolean } {
    const command = {
      refusal: null as QuorliteError | null,
      isDone: false,
      run: () => {
        const result = this.#execute(work, deadline, { mayStayOpen, key, reader });
        command.isDone = result !== null;
        if (!(result instanceof QuorliteError)) return result;
        command.refusal = result;
        return NO_BYTES;
      },
    };
    return command;
  }

  /** The name to go on with a transaction after a request; null when it is over. */
  #keep(held: HeldTransaction<Transaction>): string | null {
    switch (held.state.state) {
      case 'none':
        this.#open.end(held, 'its last request has ended it');
        return null;
      case 'open':
        return this.#open.keep(held);
      case 'lost':
        return this.#open.end(held, 'it was rolled back when its last request failed');
    }
  }

  /** Ends a transaction, if it is open, with which no client can go on. */
  #rollBack(transaction: Transaction): void {
    const deadline = this.#clock.now() + ROLLBACK_MS;
    const command = { work: ROLLBACK, mayStayOpen: true, key: null };
    this.#replica.resume({
      run: () => {
        this.#execute(command.work, deadline, command);
        return null;
      },
      deadline,
      transaction,
      done: () => {},
    });
  }

  #forward(leader: NodeId, write: OutgoingWrite, settle: Settle<WrittenReply>): void {
    const { transaction } = write;
    const timeoutMs = Math.max(1, Math.ceil(write.deadline - this.#clock.now()));
    const body = encodeForwardedWrite({ ...write, timeoutMs });
    const question = { to: leader, topic: TOPIC.propose, body, timeoutMs: timeoutMs + ANSWER_MS };
    const leave = this.#questions.ask(question, (answer) => {
      if (answer.kind === 'not-sent') {
        const ended = transactionEnded(`${leader}, which has it, cannot be reached`);
        if (transaction === null) this.#wait(write, settle);
        else this.#recall(write, ended, settle);
      } else if (answer.kind === 'lost') {
        const error = unknownOutcome(`the leader (${leader}) did not answer: ${answer.reason}`);
        this.#fail(write, error, settle);
      } else if (answer.error === null) {
        const reply = decodeForwardedReply(answer.body, write);
        if (reply === null)
          settle.reject(unknownOutcome('the answer of the leader cannot be understood'));
        else settle.resolve({ ...reply, servedBy: leader });
      } else {
        const error = decodeError(answer.error, 'unknown-outcome');
        if (error.code === 'not-leader' || error.code === 'no-leader') this.#wait(write, settle);
        else this.#fail(write, error, settle);
      }
    });
    write.reader?.whenLeft(leave);
  }

  /** It was handed over, and this came of it. With a key that need not be the end. */
  #fail(write: OutgoingWrite, error: QuorliteError, settle: Settle<WrittenReply>): void {
    if (write.transaction !== null) this.#recall(write, error, settle);
    // A chain that is too short is often about to get a member.
    else if (error.code === 'unavailable' && write.forward) this.#wait(write, settle, error);
    else if (write.key === null || !write.forward) settle.reject(error);
    else if (error.code === 'superseded') this.#wait(write, settle);
    else if (error.code !== 'unknown-outcome') settle.reject(error);
    else {
      this.#wait(write, {
        resolve: (reply) => {
          settle.resolve(reply);
        },
        // A later refusal says nothing about what was handed over before.
        reject: (later) => {
          settle.reject(later.code === 'already-done' ? later : error);
        },
      });
    }
  }

  /** Nothing was handed over: try again in a moment, unless there was time enough for a leader. */
  #wait(write: OutgoingWrite, settle: Settle<WrittenReply>, reason?: QuorliteError): void {
    const now = this.#clock.now();
    if (now >= write.deadline || now >= write.leaderDeadline) {
      settle.reject(reason ?? new QuorliteError('no-leader', 'leader not found'));
      return;
    }
    if (refusesWait(this.#replica, settle)) return;
    tryAgain({ replica: this.#replica, clock: this.#clock }, () => {
      this.write(write, settle);
    });
  }

  #onForwarded(body: Uint8Array, answer: Ask): (() => void) | undefined {
    const forwarded = decodeForwardedWrite(body);
    if (forwarded instanceof QuorliteError) {
      answer(encodeError(forwarded), NO_BYTES);
      return undefined;
    }
    const reader = new WaitingReader();
    const deadline = this.#clock.now() + forwarded.timeoutMs;
    this.write(
      { ...forwarded, deadline, leaderDeadline: deadline, forward: false, reader },
      {
        resolve: (reply) => {
          // Nobody will know its name.
          if (reader.isGone && reply.transaction !== null) this.#open.abandon(reply.transaction);
          answer(null, encodeForwardedReply(reply, forwarded));
        },
        reject: (error) => {
          answer(encodeError(error), NO_BYTES);
        },
      },
    );
    return () => {
      reader.leave();
    };
  }
}

function isRollback({ statements }: Work): boolean {
  const [first] = statements;
  return statements.length === 1 && /^\s*rollback\s*;?\s*$/i.test(first?.sql ?? '');
}

function replyOf(
  { index, result: body }: Extract<ProposalOutcome, { kind: 'applied' }>,
  transaction: string | null,
): WrittenReply {
  return { index, body, transaction, servedBy: null };
}
