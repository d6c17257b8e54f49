/** A copy's side of the proxy: a mount that counts messages, and a server that reports calls. */

import type { Endpoint, EndpointEvents } from '../../../src/application/proxy/endpoint.ts';
import { encodeText } from '../../../src/base/pure/bytes.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { HoldKind } from '../../../src/volume/core/holds.ts';
import type { StoreRequest } from '../../../src/volume/core/protocol.ts';
import { ReturnedMessages } from '../../../src/volume/fuse/returned-messages.ts';
import type { VolumeStore } from '../../../src/volume/store/store.ts';
import type { ReadLentPages } from '../../../src/volume/tables/lent-part.ts';
import type { StorePort } from '../../volume/kernel.ts';
import type { GatedAnswer } from '../../volume/model.ts';
import type { ProgramParts } from '../../volume/programs.ts';
import type { World } from '../world.ts';

/** What a mount runs on. */
export interface MountParts extends Pick<ProgramParts, 'tenure' | 'model' | 'draw'> {
  readonly world: World;
  readonly node: AssembledNode;
  readonly store: VolumeStore;
}

/** What the application has sent on one connection, in order. */
export type SentAnswers = { readonly text: string | null; readonly answer: GatedAnswer }[];

/** The socket from the mount to its node holds this many messages. */
const SOCKET_MESSAGES_MAX = 12;

/** The mount and the server of one copy. */
export class GatedMount implements StorePort {
  readonly #parts: MountParts;
  readonly #connections = new Set<ServerEnd>();
  /** The requests that the store has not handled yet. */
  readonly #socket: Promise<unknown>[] = [];
  readonly #returned = new ReturnedMessages();
  #sent = 0;
  /** Null until the application listens. */
  #state: GatedAnswer | null = null;

  constructor(parts: MountParts) {
    this.#parts = parts;
    // The kernel closes the sockets of a killed process in the ordinary way.
    parts.store.ended.addEventListener('abort', () => {
      this.#answerLast();
      for (const connection of this.#connections) this.#hangUp(connection);
    });
  }

  async handle(request: StoreRequest): Promise<unknown> {
    const { store, node, draw } = this.#parts;
    const isQuestion = request.kind === 'question';
    store.ended.throwIfAborted();
    if (!isQuestion) this.#sent++;
    const handled = Promise.resolve(this.#socket.at(-1)).then(async () => {
      if (!isQuestion && draw.percent(20)) await sleep(node.clock, draw.exponential(2));
      const result = await store.handle(request);
      void this.#socket.shift();
      return result;
    });
    handled.catch((error: unknown) => store.close(error));
    this.#socket.push(handled);
    if (isQuestion) return await handled;
    return this.#socket.length > SOCKET_MESSAGES_MAX ? await this.#socket[0] : undefined;
  }

  useScratch(readPages: ReadLentPages): void {
    this.#parts.store.useScratch(readPages);
  }

  async holdReply(until: HoldKind): Promise<void> {
    const waits = until !== 'pace';
    this.#returned.onCall(this.#sent, waits);
    await this.#socket.at(-1);
    await this.#parts.store.holdReply(until);
  }

  readonly gate = (): Promise<void> | null =>
    this.#parts.store.durableCount.reach(this.#returned.count);

  /** The programs have started, or one of their calls has returned. */
  onReturned(): void {
    const { model, tenure, draw } = this.#parts;
    this.#returned.onCall(this.#sent, false);
    this.#state = { tenure, position: model.positionOf(tenure) };
    for (const connection of this.#connections)
      if (draw.percent(10)) connection.say(this.#state, false);
      else if (draw.percent(2)) this.#hangUp(connection);
  }

  /** Accepts a connection, greets it, and notes all that it sends. Null means not listening. */
  accept(sent: SentAnswers, attempt: number): Endpoint | null {
    if (this.#state === null || this.#parts.store.ended.aborted) return null;
    const connection = new ServerEnd(sent, attempt, () => this.#connections.delete(connection));
    this.#connections.add(connection);
    connection.say(this.#state, false);
    return connection;
  }

  /** Counts as answered what the gate would let pass in the copy's last instant. */
  #answerLast(): void {
    const { world, store, model } = this.#parts;
    if (world.plan.proxy === undefined || this.#state === null) return;
    if (!store.durableCount.has(this.#returned.count)) return;
    world.violate('gate', model.onAnswer(this.#state));
  }

  #hangUp(connection: ServerEnd): void {
    this.#connections.delete(connection);
    if (this.#state !== null) connection.say(this.#state, true);
  }
}

/** The proxy's socket to the application. */
class ServerEnd implements Endpoint {
  readonly #sent: SentAnswers;
  readonly #attempt: number;
  readonly #forget: () => void;
  #events: EndpointEvents | null = null;
  #read = 0;
  #isPaused = false;
  #openDirections = 2;

  constructor(sent: SentAnswers, attempt: number, forget: () => void) {
    this.#attempt = attempt;
    this.#sent = sent;
    this.#forget = forget;
  }

  /** An end is an answer too: some protocols confirm by closing. */
  say(answer: GatedAnswer, isEnd: boolean): void {
    this.#sent.push({ answer, text: isEnd ? null : `${this.#attempt}/${this.#sent.length}` });
    this.#deliver();
  }

  start(events: EndpointEvents): void {
    this.#events = events;
    this.#deliver();
  }

  write(): boolean {
    return true;
  }

  end(): void {
    if (--this.#openDirections === 0) this.#close('finished');
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  reset(): void {
    this.#close('reset');
  }

  resetAfterWrites(): void {
    this.reset();
  }

  #deliver(): void {
    while (this.#events !== null && !this.#isPaused && this.#read < this.#sent.length) {
      const { text } = this.#sent[this.#read++] as SentAnswers[number];
      if (text === null) {
        this.#events.onEnd();
        this.end();
      } else this.#events.onData(encodeText(text));
    }
  }

  #close(how: 'finished' | 'reset'): void {
    const events = this.#events;
    this.#events = null;
    this.#forget();
    events?.onClose(how);
  }
}
