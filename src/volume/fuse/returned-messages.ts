/** Decides for how many of a mount's messages an answer of the application must wait. */
export class ReturnedMessages {
  #count = 0;
  #sentBefore = 0;

  /** All calls that have returned have their messages among so many, or durable. */
  get count(): number {
    return this.#count;
  }

  /**
   * The core has finished a call, and has `sent` so many messages in all. A call that `waits` is
   * durable when it returns. So a commit holds no answer, even if other calls read meanwhile.
   */
  onCall(sent: number, waits: boolean): void {
    if (!waits && sent > this.#sentBefore) this.#count = sent;
    this.#sentBefore = sent;
  }
}
