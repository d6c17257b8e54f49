/** A client that is waiting for a response. */
export interface Caller {
  /**
   * Registers the callback `left`, which runs when the client stops waiting. If the client has
   * already stopped, `left` runs immediately. `left` may run even after the response was sent.
   */
  onDisconnect(left: () => void): void;
}

/** A `Caller` that keeps only the latest disconnect callback. `leave()` signals the disconnect. */
export class WaitingCaller implements Caller {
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
