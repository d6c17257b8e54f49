import { messageOf, QuorliteError } from '../base/errors.ts';

/** Tracks the last successful request and the last error of a discovery service, for `/status`. */
export class Contact {
  #at: Date | null = null;
  #error = '';

  /** Uses rqlite's field names and, like rqlite, omits empty fields. */
  get status(): Readonly<Record<string, unknown>> {
    return {
      ...(this.#at === null ? {} : { last_contact: this.#at.toISOString() }),
      ...(this.#error === '' ? {} : { last_error: this.#error }),
    };
  }

  /**
   * Calls `ask`, records the outcome and returns the result.
   *
   * @param task the text after `Cannot ` in the error message
   * @throws {QuorliteError} `not-ready` when `ask` fails; the reason of `signal` once it is aborted
   */
  async make<T>(task: string, ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    try {
      const answer = await ask();
      this.#at = new Date();
      this.#error = '';
      return answer;
    } catch (error) {
      signal.throwIfAborted();
      // OpenSSL's error messages end with a newline.
      this.#error = messageOf(error).trim();
      const message = `Cannot ${task}: ${this.#error}`;
      throw new QuorliteError('not-ready', message, { cause: error });
    }
  }
}
