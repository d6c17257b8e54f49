/** A client that is waiting for a response. */
export interface Reader {
  /**
   * Calls `left` when the client stops waiting, or immediately if it already has. The call may also
   * come after the response was sent.
   */
  onDisconnect(left: () => void): void;
}

/** A client that waits for one response at a time, until `leave` is called. */
export class WaitingReader implements Reader {
  #isGone = false;
  #left = (): void => undefined;

  /** Whether the client has stopped waiting. */
  get isGone(): boolean {
    return this.#isGone;
  }

  onDisconnect(left: () => void): void {
    if (this.#isGone) left();
    else this.#left = left;
  }

  leave(): void {
    this.#isGone = true;
    this.#left();
  }
}
