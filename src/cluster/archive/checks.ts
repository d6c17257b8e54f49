import type { Shared } from './backlogs.ts';
import type { IsOld } from './inventory.ts';
import type { LogWriter } from './log-writer.ts';
import { clean, type Findings, inspect } from './upkeep.ts';

/** A large archive is checked less often, so that listings stay below half a request a second. */
const PAUSE_MS_PER_OBJECT = 2;

/** The archive counts as unchecked this long after the second check in a row should have begun. */
const GRACE_MS = 10_000;

/** The pause after a check that has failed. */
const AGAIN_MS = 5000;

type State =
  | { readonly kind: 'waiting'; readonly until: number }
  | { readonly kind: 'listing' }
  | { readonly kind: 'listed'; readonly findings: Findings; readonly begunAt: number };

/** Checks and cleans the archive in the background, at the start of a writer and then regularly. */
export class Checks {
  /** Whether the writer has acted on a check. */
  hasEnded = false;
  /** When the last such check is too old, on the monotonic clock. */
  overdueAt: number;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #leastPauseMs: number;
  #state: State = { kind: 'waiting', until: 0 };
  #isCleaning = false;

  constructor(shared: Shared, log: LogWriter, leastPauseMs: number) {
    this.#shared = shared;
    this.#log = log;
    this.#leastPauseMs = leastPauseMs;
    this.overdueAt = shared.parts.clock.now() + 2 * leastPauseMs + GRACE_MS;
  }

  /** Begins a check that is due, or passes its findings to `mend`, which permits the cleaning. */
  async turn(mend: (findings: Findings) => Promise<IsOld | null>): Promise<void> {
    const state = this.#state;
    if (state.kind === 'waiting' && this.#shared.parts.clock.now() >= state.until) this.#begin();
    if (state.kind !== 'listed') return;
    const { findings, begunAt } = state;
    const isOld = await mend(findings);
    const pauseMs = Math.max(this.#leastPauseMs, PAUSE_MS_PER_OBJECT * findings.inventory.count);
    this.#state = { kind: 'waiting', until: begunAt + pauseMs };
    this.overdueAt = begunAt + 2 * pauseMs + GRACE_MS;
    this.hasEnded = true;
    if (isOld === null || this.#isCleaning) return;
    this.#isCleaning = true;
    void clean(this.#log, findings.inventory, isOld)
      .catch(this.#shared.onFailure)
      .finally(() => (this.#isCleaning = false));
  }

  #begin(): void {
    const { clock } = this.#shared.parts;
    const begunAt = clock.now();
    this.#state = { kind: 'listing' };
    inspect(this.#log).then(
      (findings) => (this.#state = { kind: 'listed', findings, begunAt }),
      (error: unknown) => {
        const until = clock.now() + Math.min(AGAIN_MS, this.#leastPauseMs);
        this.#state = { kind: 'waiting', until };
        this.#shared.onFailure(error);
      },
    );
  }
}
