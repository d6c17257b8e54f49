import { fold, hashText } from '../common/random.ts';

/** The number of recent events kept for display. Older events affect only the hash. */
const KEPT = 400;

/** A trace event. `node` is -1 for events that belong to no node. */
export interface TraceEvent {
  readonly at: number;
  readonly node: number;
  /** A short event code; see the legend in `print.ts`. */
  readonly sign: string;
  readonly detail: string | (() => string);
}

/** Keeps a hash of all events of a run, and the most recent events in full. */
export class Trace {
  #hash = 0x51_51_51;
  readonly #kept: TraceEvent[] = [];
  #at = 0;
  /** Called with every event as it happens; for `--verbose`. */
  listener: ((event: TraceEvent) => void) | null = null;

  /** A hash of all events so far. Two simulations with identical events have the same hash. */
  get hash(): string {
    return this.#hash.toString(16).padStart(8, '0');
  }

  /**
   * Records an event and adds it to the trace's hash. `event.detail` is hashed only if it is a
   * string. `key` is an extra number to include in the hash.
   */
  add(event: TraceEvent, key = 0): void {
    this.#hash = fold(this.#hash, Math.floor(event.at * 1000));
    this.#hash = fold(this.#hash, (event.node << 16) ^ hashText(event.sign) ^ key);
    if (typeof event.detail === 'string') this.#hash = fold(this.#hash, hashText(event.detail));
    this.#kept[this.#at] = event;
    this.#at = (this.#at + 1) % KEPT;
    this.listener?.(event);
  }

  /** The last events, oldest first. */
  last(count: number): TraceEvent[] {
    const ordered = [...this.#kept.slice(this.#at), ...this.#kept.slice(0, this.#at)];
    return ordered.slice(-count);
  }
}
