import type { Clock } from '../../base/pure/clock.ts';

/** An answer is kept for as long as it took, up to this time. */
const KEPT_MS_MAX = 5000;

/** What matters here of an answer. The fingerprint of an empty folder is null. */
interface Fingerprinted {
  readonly kind: string;
  readonly fingerprint?: string | null;
}

/**
 * What a node has just said about its folders. Before a move-in, all nodes ask within moments, and
 * each new answer looks at every file. An outdated answer can only make the move-in fail, because
 * a folder is examined anew after it was read, and again before it is set aside.
 */
export class RecentAnswers<T extends Fingerprinted> {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #kept = new Map<string, { readonly answer: T; readonly until: number }>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  async get(volume: string, examine: () => Promise<T>): Promise<T> {
    const beganAt = this.#clock.now();
    const kept = this.#kept.get(volume);
    if (kept !== undefined && beganAt < kept.until) return kept.answer;
    const answer = await examine();
    const now = this.#clock.now();
    // An outdated "no files" would let another node begin the volume without them.
    if (typeof answer.fingerprint === 'string')
      this.#kept.set(volume, { answer, until: now + Math.min(KEPT_MS_MAX, now - beganAt) });
    return answer;
  }

  forget(volume: string): void {
    this.#kept.delete(volume);
  }
}
