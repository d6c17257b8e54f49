/** After this many overruns in a row, a text goes directly to a worker thread. */
const IN_A_ROW = 3;

/** Every so often it is tried on the main thread again, since its data may have changed. */
const TRY_EVERY = 16;

const TEXTS_MAX = 1000;
const TEXT_LENGTH_MAX = 1000;

/** Remembers the SQL texts that keep exceeding the budget of the main thread. */
export class Overruns {
  /** For each text, its runs since it last stayed within the budget. */
  readonly #runs = new Map<string, number>();

  /** Whether to run `text` on the main thread. If so, report the outcome with `note`. */
  isWorthTrying(text: string): boolean {
    const runs = this.#runs.size === 0 ? 0 : (this.#runs.get(text) ?? 0);
    if (runs < IN_A_ROW || runs % TRY_EVERY === 0) return true;
    this.#runs.set(text, runs + 1);
    return false;
  }

  note(text: string, isOverrun: boolean): void {
    if (!isOverrun) {
      if (this.#runs.size > 0) this.#runs.delete(text);
    } else if (text.length <= TEXT_LENGTH_MAX) {
      if (this.#runs.size === TEXTS_MAX) this.#runs.clear();
      this.#runs.set(text, (this.#runs.get(text) ?? 0) + 1);
    }
  }
}
