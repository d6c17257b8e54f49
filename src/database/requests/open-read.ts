import { QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { WrittenReply } from './write.ts';

/** A pending read. Only its first result or error is delivered. */
export class OpenRead implements Settle<WrittenReply> {
  /** Cancels the operation that the read is currently waiting for. */
  endWait: () => void = nothing;
  /** See `Header.epoch`. */
  readonly epoch: number;
  readonly #settle: Settle<WrittenReply>;
  #isOver = false;

  constructor(settle: Settle<WrittenReply>, epoch: number) {
    this.epoch = epoch;
    this.#settle = settle;
  }

  /** Whether the read has been resolved or rejected. */
  get isOver(): boolean {
    return this.#isOver;
  }

  resolve(reply: WrittenReply): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#settle.resolve(reply);
  }

  reject(error: QuorliteError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#settle.reject(error);
  }

  /** Cancels the read because the client disconnected. */
  giveUp(): void {
    if (this.#isOver) return;
    this.reject(
      new QuorliteError('invalid-request', 'the client disconnected before the response'),
    );
    this.endWait();
  }
}

function nothing(): void {
  // The default `endWait`: a read that is not waiting for anything has nothing to cancel.
}
