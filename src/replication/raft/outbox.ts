import type { NodeId } from '../../base/pure/ids.ts';
import type { Effects, SnapshotRequest } from './effects.ts';
import type { Index } from './entry.ts';
import type { Message } from './message.ts';

/**
 * The leader's queued response to a follower that asked which log index a read must wait for. It is
 * sent after any pending append messages, which tell the follower that this index is committed.
 */
export interface ReadAnswer {
  readonly to: NodeId;
  readonly requestId: number;
  readonly index: Index | null;
}

/** The array fields of `Effects`, made mutable. */
type Lists<Sent> = {
  -readonly [
    Name in keyof Effects as Effects[Name] extends readonly unknown[] ? Name : never
  ]: Effects<Sent>[Name] extends readonly (infer Effect)[] ? Effect[] : never;
};

/** Returns an empty array for each array field of `Effects`. Add new fields here. */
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

/** Collects the output of the consensus algorithm (its effects), such as messages to send. */
export class Outbox<Sent = Message> {
  #lists: Lists<Sent> = noEffects();
  #isEmpty = true;
  #readAnswers: ReadAnswer[] = [];

  send(message: Sent): void {
    this.#filled.sendNow.push(message);
  }

  /** Queues a message that must not be sent before the write numbered `ticket` is durable. */
  sendAfter(ticket: number, message: Sent): void {
    this.#filled.sendAfter.push({ ticket, message });
  }

  /**
   * Drops the queued messages that wait for a disk write. Called when the term changes. This is
   * safe, because Raft tolerates lost messages.
   */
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

  /** Returns and clears the collected effects; null if there are none. */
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

  /** Marks the outbox as non-empty and returns its lists, so that the caller can add an effect. */
  get #filled(): Lists<Sent> {
    this.#isEmpty = false;
    return this.#lists;
  }
}
