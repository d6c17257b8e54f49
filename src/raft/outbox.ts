import type { NodeId } from '../base/ids.ts';
import type { Effects, SnapshotRequest } from './effects.ts';
import type { Index } from './entry.ts';
import type { Message } from './message.ts';

/** An answer to a follower's read; leaves after the appends that tell it the commit index. */
export interface ReadAnswer {
  readonly to: NodeId;
  readonly requestId: number;
  readonly index: Index | null;
}

/** The effects that are lists. */
type Lists<Sent> = {
  -readonly [
    Name in keyof Effects as Effects[Name] extends readonly unknown[] ? Name : never
  ]: Effects<Sent>[Name] extends readonly (infer Effect)[] ? Effect[] : never;
};

/** All lists of `Effects`: a new one needs a line here and nothing else. */
export function noEffects<Sent = Message>(): Lists<Sent> {
  return {
    sendNow: [],
    sendAfter: [],
    reads: [],
    failedReads: [],
    snapshots: [],
    protocolErrors: [],
  };
}

/** Effects collected since the last drain. */
export class Outbox<Sent = Message> {
  #lists: Lists<Sent> = noEffects();
  #isEmpty = true;
  #readAnswers: ReadAnswer[] = [];

  send(message: Sent): void {
    this.#filled.sendNow.push(message);
  }

  /** `ticket` may be done already; the drain sorts that out. */
  sendAfter(ticket: number, message: Sent): void {
    this.#filled.sendAfter.push({ ticket, message });
  }

  /** Promises of an earlier term are not worth keeping; losing a message is always safe. */
  dropDeferred(): void {
    this.#lists.sendAfter.length = 0;
  }

  confirmRead(context: number, index: Index, version?: 'clean' | 'dirty'): void {
    this.#filled.reads.push(
      version === undefined ? { context, index } : { context, index, version },
    );
  }

  failReads(contexts: readonly number[]): void {
    for (const context of contexts) this.#filled.failedReads.push(context);
  }

  answerRead(answer: ReadAnswer): void {
    this.#readAnswers.push(answer);
  }

  takeReadAnswers(): readonly ReadAnswer[] {
    const answers = this.#readAnswers;
    if (answers.length > 0) this.#readAnswers = [];
    return answers;
  }

  requestSnapshot(request: SnapshotRequest): void {
    this.#filled.snapshots.push(request);
  }

  protocolError(from: NodeId, reason: string): void {
    this.#filled.protocolErrors.push({ from, reason });
  }

  /** Hands everything over; null when there is nothing. */
  take(done: number): Lists<Sent> | null {
    if (this.#isEmpty) return null;
    const lists = this.#lists;
    this.#lists = noEffects();
    this.#isEmpty = true;
    if (lists.sendAfter.length === 0) return lists;
    for (const { ticket, message } of lists.sendAfter) {
      if (ticket <= done) lists.sendNow.push(message);
    }
    lists.sendAfter = lists.sendAfter.filter(({ ticket }) => ticket > done);
    return lists;
  }

  /** The lists, for something to be added. */
  get #filled(): Lists<Sent> {
    this.#isEmpty = false;
    return this.#lists;
  }
}
