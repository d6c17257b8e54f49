import type { Clock } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { sleep, withTimeout } from '../../base/system/waiting.ts';

/** How a node finds out whether its instance serves. */
export interface HealthCheck {
  /** Asks the instance once. Rejects with the reason if it does not serve. */
  readonly probe: (signal: AbortSignal) => Promise<void>;
  /** How long an instance may take to give its first good answer. */
  readonly startMs: number;
  /** How long it may then go without one. */
  readonly timeoutMs: number;
}

/** Clients wait for an instance that does not serve, so that is asked more often. */
const PAUSE_MS = { starting: 100, serving: 1000, unhealthy: 250 } as const;

/** One failed probe means little: this node itself may have been stalled. */
const FAILURES_MIN = 2;

/** The health of one running instance. Without a check, an instance serves from its start. */
export class InstanceHealth {
  state: keyof typeof PAUSE_MS;
  /** Why the latest probe has failed, or null. */
  problem: string | null = null;
  readonly #clock: Clock;
  readonly #check: HealthCheck | null;
  #firstAnswerAt: number;
  #lastAnswerAt: number;
  /** When the current time limit began. */
  #countedFrom: number;

  constructor(clock: Clock, check: HealthCheck | null) {
    this.#clock = clock;
    this.#check = check;
    this.state = check === null ? 'serving' : 'starting';
    this.#countedFrom = clock.now();
    this.#firstAnswerAt = this.#countedFrom;
    this.#lastAnswerAt = this.#countedFrom;
  }

  /** For how long the instance is known to have served. */
  get servedMs(): number {
    return (this.#check === null ? this.#clock.now() : this.#lastAnswerAt) - this.#firstAnswerAt;
  }

  /** Begins the time limit again, because a silence is not the instance's fault. */
  excuse(): void {
    this.#countedFrom = this.#clock.now();
  }

  /**
   * Probes until `signal` is aborted. Resolves with how the instance has failed, or with null if it
   * has not, or if there is no check.
   */
  async watch(signal: AbortSignal): Promise<string | null> {
    const clock = this.#clock;
    const check = this.#check;
    if (check === null) return null;
    const limit = { clock, signal, timeoutMs: check.timeoutMs / FAILURES_MIN };
    for (let failures = 0; ; await sleep(clock, PAUSE_MS[this.state], signal)) {
      const problem = await withTimeout(limit, check.probe).then(() => null, messageOf);
      if (signal.aborted) return null;
      this.problem = problem;
      failures = problem === null ? 0 : failures + 1;
      if (problem === null) this.#onAnswer();
      if (failures >= FAILURES_MIN && this.state === 'serving') this.state = 'unhealthy';
      const limitMs = this.state === 'starting' ? check.startMs : check.timeoutMs;
      if (failures >= FAILURES_MIN && clock.now() - this.#countedFrom >= limitMs)
        return `failed its health check for ${limitMs / 1000} s: ${problem}`;
    }
  }

  #onAnswer(): void {
    const now = this.#clock.now();
    if (this.state === 'starting') this.#firstAnswerAt = now;
    this.#lastAnswerAt = now;
    this.#countedFrom = now;
    this.state = 'serving';
  }
}
