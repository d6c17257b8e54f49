/**
 * Serves claims, in place of the sidecars of other drivers. The caches only say which volumes need
 * work: each step follows from facts that were read for it. So a stale cache, or a second node that
 * serves, only costs time.
 */

import { isDeepStrictEqual } from 'node:util';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { LogLimit } from '../../../base/pure/logger.ts';
import { pauseAfter } from '../../../base/pure/polling.ts';
import {
  type ExpectedFailure,
  isExpected,
  isOperational,
  isTransient,
} from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { KubernetesHealth } from '../../service/kubernetes-health.ts';
import { failedWith, isKubernetesError } from '../api/port.ts';
import { isWaiting } from './facts.ts';
import { type ClaimStep, type DueStep, nextSteps } from './next-steps.ts';
import { type ClaimStepPorts, takeStep } from './take-step.ts';
import { type ClaimWarning, warningOfFailure, warningsOfClaim } from './warnings.ts';
import { StorageWatches } from './watches.ts';

/** What the controller works with. */
export interface ClaimsOptions extends ClaimStepPorts {
  readonly scope: Scope;
  readonly health: Pick<KubernetesHealth, 'set'>;
  /** Whether this node should serve now. */
  readonly isServing: () => boolean;
}

/** The latest attempt for a volume that still needs work. */
interface Attempt {
  readonly step: ClaimStep;
  /** How many attempts with the same step came before. */
  readonly repeats: number;
  readonly retryAtMs: number;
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

const LOG_MS = 300_000;

/** Serves claims whenever `isServing` says so, until the scope stops. */
export function startClaims(options: ClaimsOptions): void {
  const controller = new ClaimsController(options);
  options.scope.every(ROUND_MS, () => controller.wake());
}

class ClaimsController {
  readonly #options: ClaimsOptions;
  readonly #nextRound: Alarm;
  readonly #logLimit: LogLimit;
  /** By the name of the volume, as are the attempts. */
  readonly #running = new Map<string, { readonly step: ClaimStep; readonly scope: Scope }>();
  readonly #attempts = new Map<string, Attempt>();
  #watches: StorageWatches | null = null;
  #healthyAtMs: number;

  constructor(options: ClaimsOptions) {
    const { scope } = options;
    this.#options = options;
    this.#logLimit = new LogLimit(scope.clock, LOG_MS);
    this.#healthyAtMs = scope.clock.now();
    this.#nextRound = scope.alarm(() => {
      try {
        this.#round();
      } catch (error) {
        // An object that this code does not expect must not stop the node and its mounts.
        scope.expect(error);
      }
    });
  }

  wake(): void {
    this.#nextRound.set(BATCH_MS);
  }

  #round(): void {
    const watches = this.#watchIfServing();
    this.#reportHealth(watches?.unsynced?.problem ?? null);
    if (watches === null || watches.unsynced !== undefined) return;
    this.#cancelUnwanted(watches);
    const due = new Set<string>();
    for (const facts of watches.cached()) {
      for (const warning of warningsOfClaim(facts)) this.#warn(warning);
      for (const [volume, step] of nextSteps(facts)) {
        due.add(volume);
        this.#startIfAllowed(watches, { volume, facts, step });
      }
    }
    for (const volume of this.#attempts.keys()) if (!due.has(volume)) this.#attempts.delete(volume);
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

  #reportHealth(problem: string | null): void {
    const { health, scope } = this.#options;
    if (problem === null) this.#healthyAtMs = scope.clock.now();
    if (scope.clock.now() - this.#healthyAtMs < UNSYNCED_MS) return health.set('claims', null);
    health.set('claims', {
      reason: `claims get no volumes: ${problem}`,
      remedy: "Check Kubernetes' API server, and apply quorlite's manifest again for its rights",
    });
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
    const alike = [...this.#running.values()].filter((one) => isClone(one.step) === isClone(step));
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
    try {
      const facts = await watches.reread(due.facts);
      const confirmed = facts && nextSteps(facts).get(volume);
      if (confirmed?.kind === step.kind) await takeStep(this.#options, confirmed, scope.signal);
    } catch (error) {
      scope.expect(error, isOperational, isKubernetesError);
      if (!scope.isStopped && (repeats >= QUIET_REPEATS || !isExpected(error, PASSING_FAILURES)))
        this.#reportFailure(due, messageOf(error));
    }
    // A success has its pause too, because the caches lag behind it.
    const retryAtMs = scope.clock.now() + pauseAfter(repeats, BACKOFF);
    this.#attempts.set(volume, { step, repeats, retryAtMs });
    this.#running.delete(volume);
    this.wake();
  }

  #reportFailure(due: DueStep, reason: string): void {
    const { volume, step } = due;
    const warning = warningOfFailure(due, reason);
    if (warning !== null) this.#warn(warning);
    if (this.#logLimit.allows(volume))
      this.#options.scope.logger.warn?.('Cannot serve a claim', {
        volume,
        step: step.kind,
        reason,
      });
  }

  #warn({ kind, about, reason, message }: ClaimWarning): void {
    this.#options.api.event(kind, about, { type: 'Warning', reason, message });
  }
}

function isClone(step: ClaimStep): boolean {
  return step.kind === 'create volume' && step.request.source !== null;
}
