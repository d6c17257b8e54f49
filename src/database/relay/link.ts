/**
 * Carries questions about a database from one node to another. A long answer comes back in pieces,
 * each of them a call in the other direction, so a slow client slows down the node that sends them.
 * Cancelling the question, or losing the connection, ends the work on both sides.
 */

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { type Caller, WaitingCaller } from '../../base/pure/caller.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Respond, Rpc } from '../../replication/peer/rpc.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { ANSWER_MS } from '../requests/forward.ts';
import {
  decodeMessage,
  encodeMessage,
  type Message,
  type Piece,
  type Question,
  type Told,
} from './wire.ts';

/** How long an answer in pieces may take. */
const STREAM_MS = 86_400_000;

/** The answering node may itself wait for a leader's late answer. */
const LATE_MS = ANSWER_MS + 25;

/** Takes a piece of an answer, and resolves when the next may follow. */
export type TakePiece = (bytes: Uint8Array, value?: unknown) => Promise<void>;

/** The node that has asked, as the answering one sees it. */
export interface Asker {
  readonly caller: Caller;
  readonly send: TakePiece;
}

/** Answers a question. Never rejects. */
export type Answering = (question: Message<Question>, asker: Asker) => Promise<Message<Told>>;

/** What has become of a question. If it is `lost`, the other node may have acted on it. */
export type Delivery =
  | { readonly kind: 'answered'; readonly answer: Message<Told> }
  | { readonly kind: 'not-sent' | 'lost'; readonly reason: string };

/** Who waits for an answer. With `onPiece`, the answer may come in pieces, and may take long. */
export interface Waiting {
  readonly signal: AbortSignal | null;
  readonly onPiece: TakePiece | null;
  /** How much longer than its timeout the question may take. */
  readonly waitMs: number;
}

/** Both ends of the relay on one node. */
export class RelayLink {
  readonly #rpc: Rpc;
  readonly #self: () => NodeId;
  readonly #answer: Answering;
  readonly #takers = new Map<number, TakePiece>();
  #ticket = 0;

  /** `rpc` belongs to a group that all nodes have. */
  constructor(rpc: Rpc, self: () => NodeId, answer: Answering) {
    this.#rpc = rpc;
    this.#self = self;
    this.#answer = answer;
    rpc.handle(TOPIC.relay, (from, body, respond) => this.#onQuestion(from, body, respond));
    rpc.handle(TOPIC.relayPiece, (_from, body, respond) =>
      settle(respond, () => this.#onPiece(decodeMessage(body))),
    );
  }

  /** Asks a node, which may be this one. */
  async ask(
    to: NodeId,
    { head, bytes }: Message<Omit<Question, 'ticket'>>,
    { signal, onPiece, waitMs }: Waiting,
  ): Promise<Delivery> {
    const ticket = ++this.#ticket;
    const question = { head: { ...head, ticket }, bytes };
    const caller = new WaitingCaller();
    const leave = (): void => caller.leave();
    signal?.addEventListener('abort', leave);
    if (signal?.aborted === true) leave();
    if (onPiece !== null) this.#takers.set(ticket, onPiece);
    try {
      if (to !== this.#self()) {
        const timeoutMs = onPiece === null ? head.timeoutMs + waitMs + LATE_MS : STREAM_MS;
        const isLong = onPiece !== null || waitMs > 0;
        return await this.#call(to, encodeMessage(question), { timeoutMs, isLong, caller });
      }
      const send: TakePiece = (piece, value) =>
        this.#onPiece({ head: { ticket, value }, bytes: piece }).then(() => {});
      return { kind: 'answered', answer: await this.#answer(question, { caller, send }) };
    } finally {
      this.#takers.delete(ticket);
      signal?.removeEventListener('abort', leave);
    }
  }

  #call(
    to: NodeId,
    body: Uint8Array,
    {
      caller,
      ...limits
    }: { readonly timeoutMs: number; readonly isLong: boolean; readonly caller: Caller },
  ): Promise<Delivery> {
    return new Promise((resolve) => {
      const cancel = this.#rpc.ask({ to, topic: TOPIC.relay, body, ...limits }, (outcome) => {
        if (outcome.kind !== 'answered') resolve(outcome);
        // A node that is starting or stopping refuses the call without looking at it.
        else if (outcome.error !== null) resolve({ kind: 'not-sent', reason: outcome.error });
        else resolve(deliveryOf(outcome.body));
      });
      caller.onDisconnect(cancel);
    });
  }

  #onQuestion(from: NodeId, body: Uint8Array, respond: Respond): () => void {
    const caller = new WaitingCaller();
    settle(respond, async () => {
      const question = decodeMessage<Question>(body);
      const { ticket } = question.head;
      const send: TakePiece = (bytes, value) =>
        this.#send(from, { ticket, value }, bytes).catch((error: unknown) => {
          // No cancellation follows a piece that could not be sent.
          caller.leave();
          throw error;
        });
      return encodeMessage(await this.#answer(question, { caller, send }));
    });
    return () => caller.leave();
  }

  #send(to: NodeId, head: Piece, bytes: Uint8Array): Promise<void> {
    const body = encodeMessage({ head, bytes });
    return new Promise((resolve, reject) => {
      const piece = { to, topic: TOPIC.relayPiece, body, timeoutMs: STREAM_MS, isLong: true };
      this.#rpc.ask(piece, (outcome) =>
        outcome.kind === 'answered' && outcome.error === null ? resolve() : reject(gone()),
      );
    });
  }

  async #onPiece({ head, bytes }: Message<Piece>): Promise<Uint8Array> {
    const take = this.#takers.get(head.ticket);
    if (take === undefined) throw gone();
    await take(bytes, head.value);
    return NO_BYTES;
  }
}

function deliveryOf(body: Uint8Array): Delivery {
  try {
    return { kind: 'answered', answer: decodeMessage(body) };
  } catch {
    return { kind: 'lost', reason: 'its answer is malformed' };
  }
}

function settle(respond: Respond, work: () => Promise<Uint8Array>): void {
  new Promise<Uint8Array>((resolve) => resolve(work())).then(
    (body) => respond(null, body),
    (error: unknown) => respond(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES),
  );
}

function gone(): QuorliteError {
  return new QuorliteError('unavailable', 'the node that has asked no longer takes the answer');
}
