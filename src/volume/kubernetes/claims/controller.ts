/**
 * Serves claims, in place of the sidecars of other drivers. The caches only say which volumes need
 * work: each step follows from facts that were read for it. So a stale cache, or a second node that
 * serves, only costs time.
 */

import { isDeepStrictEqual } from 'node:util';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { pauseAfter } from '../../../base/pure/polling.ts';
import { type ProblemList, problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import { driverProblem } from '../../../base/pure/problems/views.ts';
import {
  type ExpectedFailure,
  isExpected,
  isOperational,
  isTransient,
} from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import { failedWith, isKubernetesError } from '../api/port.ts';
import { isWaiting } from './facts.ts';
import { type ClaimStep, type DueStep, nextSteps } from './next-steps.ts';
import { type ClaimStepPorts, takeStep } from './take-step.ts';
import {
  type ClaimWarning,
  problemsOfWarnings,
  remindersOfClaim,
  warningOfFailure,
  warningsOfClaim,
} from './warnings.ts';
import { StorageWatches } from './watches.ts';

/** What the controller works with. */
export interface ClaimsOptions extends ClaimStepPorts {
  readonly scope: Scope;
  /** Whether this node should serve now. */
  readonly isServing: () => boolean;
}

/** The latest attempt for a volume that still needs work. */
interface Attempt {
  readonly step: ClaimStep;
  /** How many attempts with the same step came before. */
  readonly repeats: number;
  readonly retryAtMs: number;
  /** Set after a failure that the next attempt is unlikely to mend. */
  readonly problem: ProblemReport | null;
}

/** Changes of the catalog and of `isServing` are noticed within this time. */
const ROUND_MS = 1000;

/** Events within this time share a round. */
const BATCH_MS = 50;

/** How many volumes are worked on at once. Clones can take hours, so they count separately. */
const RUNNING_MAX = 4;

const BACKOFF = { pauseMs: 250, pauseMsMax: 30_000 };

/** These are reported only after `QUIET_REPEATS`, because the next attempt usually succeeds. */
const PASSING_FAILURES: readonly ExpectedFailure[] = [
  isTransient,
  'moved',
  'locked',
  'name-taken',
  failedWith('conflict', 'exists', 'not-found', 'unavailable'),
];
const QUIET_REPEATS = 4;

/** Watches that fail for this long are a problem of the node. */
const UNSYNCED_MS = 30_000;

/** Serves claims whenever `isServing` says so, until the scope stops. */
export function startClaims(options: ClaimsOptions): void {
  const controller = new ClaimsController(options);
  options.scope.every(ROUND_MS, () => controller.wake());
}

class ClaimsController {
  readonly #options: ClaimsOptions;
  readonly #nextRound: Alarm;
  readonly #problems: ProblemList;
  /** By the name of the volume, as are the attempts. */
  readonly #running = new Map<string, { readonly step: ClaimStep; readonly scope: Scope }>();
  readonly #attempts = new Map<string, Attempt>();
  #watches: StorageWatches | null = null;
  #healthyAtMs: number;

  constructor(options: ClaimsOptions) {
    const { scope } = options;
    this.#options = options;
    this.#problems = problemsOf(scope.logger);
    scope.onStop(() => this.#problems.replace(this, []));
    this.#healthyAtMs = scope.clock.now();
    this.#nextRound = scope.alarm(() => {
      try {
        this.#problems.replace(this, this.#round());
      } catch (error) {
        // An object that this code does not expect must not stop the node and its mounts.
        scope.expect(error);
      }
    });
  }

  wake(): void {
    this.#nextRound.set(BATCH_MS);
  }

  /** Starts the steps that are due, and returns the present problems. */
  #round(): ProblemReport[] {
    const watches = this.#watchIfServing();
    const problems = this.#judgeWatches(watches?.unsynced?.problem ?? null);
    if (watches === null || watches.unsynced !== undefined) return problems;
    this.#cancelUnwanted(watches);
    const due = new Set<string>();
    for (const facts of watches.cached()) {
      const warnings = warningsOfClaim(facts);
      for (const warning of [...warnings, ...remindersOfClaim(facts)]) this.#warn(warning);
      // A restore ends by itself.
      if (!facts.isRestoring) problems.push(...problemsOfWarnings(warnings));
      for (const [volume, step] of nextSteps(facts)) {
        due.add(volume);
        this.#startIfAllowed(watches, { volume, facts, step });
      }
    }
    for (const volume of this.#attempts.keys()) if (!due.has(volume)) this.#attempts.delete(volume);
    const failures = [...this.#attempts.values()].flatMap(({ problem }) => problem ?? []);
    return [...problems, ...failures];
  }

  /** Running steps outlast the turn of this node, so that an election restarts no clone. */
  #watchIfServing(): StorageWatches | null {
    const { isServing, scope } = this.#options;
    if (isServing()) {
      this.#watches ??= new StorageWatches(this.#options, scope.child(), () => this.wake());
    } else {
      this.#watches?.scope.stop();
      this.#watches = null;
    }
    return this.#watches;
  }

  #judgeWatches(problem: string | null): ProblemReport[] {
    const { scope } = this.#options;
    if (problem === null) this.#healthyAtMs = scope.clock.now();
    if (scope.clock.now() - this.#healthyAtMs < UNSYNCED_MS) return [];
    const report = driverProblem('csi-api', `claims get no volumes: ${problem}`);
    return [{ ...report, subject: 'claims' }];
  }

  #cancelUnwanted({ claims }: StorageWatches): void {
    for (const { step, scope } of this.#running.values()) {
      if (step.kind !== 'create volume') continue;
      const claim = claims.get(step.claim.metadata);
      if (claim?.metadata.uid !== step.claim.metadata.uid || !isWaiting(claim))
        scope.stop(new QuorliteError('stopping', 'the claim no longer needs the volume'));
    }
  }

  #startIfAllowed(watches: StorageWatches, due: DueStep): void {
    const { volume, step } = due;
    const { clock } = this.#options.scope;
    const alike = [...this.#running.values()].filter((one) => queueOf(one.step) === queueOf(step));
    if (this.#running.has(volume) || alike.length >= RUNNING_MAX) return;
    const last = this.#attempts.get(volume);
    const isRepeat = last !== undefined && isDeepStrictEqual(last.step, step);
    if (isRepeat && clock.now() < last.retryAtMs) return;
    this.#options.scope.spawn(this.#attempt(watches, due, isRepeat ? last.repeats + 1 : 0));
  }

  async #attempt(watches: StorageWatches, due: DueStep, repeats: number): Promise<void> {
    const { volume, step } = due;
    using scope = this.#options.scope.child();
    this.#running.set(volume, { step, scope });
    let problem: ProblemReport | null = null;
    try {
      const facts = await watches.reread(due.facts);
      const confirmed = facts && nextSteps(facts).get(volume);
      if (confirmed?.kind === step.kind) await takeStep(this.#options, confirmed, scope.signal);
    } catch (error) {
      scope.expect(error, isOperational, isKubernetesError);
      if (!scope.isStopped && (repeats >= QUIET_REPEATS || !isExpected(error, PASSING_FAILURES)))
        problem = this.#reportFailure(due, messageOf(error));
    }
    // A success has its pause too, because the caches lag behind it.
    const retryAtMs = scope.clock.now() + pauseAfter(repeats, BACKOFF);
    this.#attempts.set(volume, { step, repeats, retryAtMs, problem });
    this.#running.delete(volume);
    this.wake();
  }

  #reportFailure(due: DueStep, reason: string): ProblemReport {
    const { volume, step } = due;
    const warning = warningOfFailure(due, reason);
    if (warning !== null) this.#warn(warning);
    return {
      kind: 'claim-failing',
      subject: volume,
      message: `Cannot serve the claim of the volume ${volume}: ${reason}`,
      fields: { volume, step: step.kind, reason },
    };
  }

  #warn({ kind, about, reason, message }: ClaimWarning): void {
    this.#options.api.event(kind, about, { type: 'Warning', reason, message });
  }
}

/** The making and the drop of a clone each read a whole volume. */
function queueOf(step: ClaimStep): 'clones' | 'drops' | 'quick' {
  if (step.kind === 'drop volume') return 'drops';
  return step.kind === 'create volume' && step.request.source !== null ? 'clones' : 'quick';
}
