/**
 * Copies bytes between a client and the application.
 *
 * - Each direction keeps its order, ends by itself, and reads no faster than its receiver does.
 * - A failure arrives as a reset, and never as an orderly end.
 * - The reset of the application follows all that it has sent, such as the refusal of an upload.
 * - Nothing of the application passes before its hold allows it, not even its end.
 */

import { costOf, type Endpoint, WINDOW_BYTES } from './endpoint.ts';
import type { TurnBudget } from './turn-budget.ts';

/**
 * Resolves when what the application has said so far may leave, and rejects if it never may.
 * Returns null if it may leave now.
 */
export type AnswerHold = () => Promise<unknown> | null;

/** Lets each answer pass at once. */
export const NO_HOLD: AnswerHold = () => null;

/** One end of a connection. */
export type SpliceSide = 'client' | 'application';

/** What `splice` connects. */
export interface SpliceOptions {
  readonly client: Endpoint;
  readonly application: Endpoint;
  readonly hold: AnswerHold;
  readonly budget: TurnBudget;
  /** Is told how many bytes a side has sent. */
  readonly onSent: (side: SpliceSide, bytes: number) => void;
}

/** Starts both endpoints, and resolves when both have closed. */
export async function splice(options: SpliceOptions): Promise<void> {
  const { client, application, hold, budget, onSent } = options;
  const requests = new Direction({ source: client, sink: application, hold: NO_HOLD, budget });
  const answers = new Direction({ source: application, sink: client, hold, budget });
  const run = (side: SpliceSide, from: Direction, to: Direction): Promise<void> =>
    new Promise((resolve) => {
      options[side].start({
        onData: (bytes) => {
          onSent(side, bytes.length);
          from.onData(bytes);
        },
        onEnd: () => from.take('end'),
        onDrain: () => to.onDrain(),
        onClose: (how) => {
          if (how === 'reset' && side === 'client') application.reset();
          else if (how === 'reset') from.take('reset');
          // A closed endpoint takes any number of bytes.
          to.onDrain();
          resolve();
        },
      });
    });
  await Promise.all([run('client', requests, answers), run('application', answers, requests)]);
}

type Item = Uint8Array | 'end' | 'reset';

interface DirectionParts extends Pick<SpliceOptions, 'hold' | 'budget'> {
  readonly source: Endpoint;
  readonly sink: Endpoint;
}

class Direction {
  readonly #parts: DirectionParts;
  readonly #held: { readonly item: Item; mayPass: boolean }[] = [];
  #heldCost = 0;
  #isSinkFull = false;
  #isOverBudget = false;
  #isPaused = false;

  constructor(parts: DirectionParts) {
    this.#parts = parts;
  }

  onData(bytes: Uint8Array): void {
    this.take(bytes);
    this.#isOverBudget ||= !this.#parts.budget.spend(bytes.length, this.#onBudget);
    this.#regulate();
  }

  onDrain(): void {
    this.#isSinkFull = false;
    this.#regulate();
  }

  /** Passes an item on, after the earlier ones and when the hold allows it. */
  take(item: Item): void {
    const { hold, source, sink } = this.#parts;
    const wait = item === 'reset' ? null : hold();
    if (wait === null && this.#held.length === 0) return this.#pass(item);
    const held = { item, mayPass: wait === null };
    this.#held.push(held);
    if (typeof item !== 'string') this.#heldCost += costOf(item);
    const onAllowed = (): void => {
      held.mayPass = true;
      this.#release();
    };
    const onLost = (): void => {
      sink.reset();
      source.reset();
    };
    wait?.then(onAllowed, onLost);
  }

  #release(): void {
    for (let [first] = this.#held; first?.mayPass === true; [first] = this.#held) {
      this.#held.shift();
      if (typeof first.item !== 'string') this.#heldCost -= costOf(first.item);
      this.#pass(first.item);
    }
    this.#regulate();
  }

  #pass(item: Item): void {
    const { sink } = this.#parts;
    if (item === 'end') sink.end();
    else if (item === 'reset') sink.resetAfterWrites();
    else if (!sink.write(item)) this.#isSinkFull = true;
  }

  readonly #onBudget = (): void => {
    this.#isOverBudget = false;
    this.#regulate();
  };

  #regulate(): void {
    const mustPause = this.#isSinkFull || this.#isOverBudget || this.#heldCost >= WINDOW_BYTES;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#parts.source.pause();
    else this.#parts.source.resume();
  }
}
