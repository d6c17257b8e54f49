/**
 * Gets a volume ready for one pod. That can outlast many calls of kubelet, and no deadline of a
 * call ends it: the tenure may just have begun, or `fsGroup` may be half done.
 */

import { abortable } from '../../../base/system/abortable.ts';
import { markHandled } from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import { whenAborted } from '../../../base/system/waiting.ts';
import type { EngineMountUse } from '../../attach/engine-folders.ts';
import { CsiError } from './errors.ts';

/** Lets a step be withdrawn, and say what it waits for. */
export interface PreparationWait {
  readonly signal: AbortSignal;
  readonly onWait: (reason: string) => void;
}

/** The steps of a preparation, in their order. */
export interface PreparationSteps {
  readonly acquire: (wait: PreparationWait) => Promise<EngineMountUse>;
  readonly adjust: (use: EngineMountUse, wait: PreparationWait) => Promise<void>;
}

/** kubelet pauses for up to 122 s between two calls. After this time, it has forgotten the pod. */
const ABANDONED_MS = 240_000;

/** One attempt to get a volume. It keeps the volume until its scope stops. */
export class Preparation {
  /** Stops, with the reason, if a step fails or the tenure ends. Stop it to give the volume up. */
  readonly scope: Scope;
  /** Rejects as soon as the scope stops. */
  readonly ready: Promise<EngineMountUse>;
  /** Resolves when the volume has been given up. It never rejects. */
  readonly released: Promise<void>;
  readonly #abandonment: Alarm;
  #waitReason = 'the volume is being mounted';

  constructor(steps: PreparationSteps, parent: Scope) {
    const scope = parent.child();
    const ready = Promise.withResolvers<EngineMountUse>();
    this.scope = scope;
    this.ready = abortable(() => ready.promise, scope.signal);
    markHandled(this.ready);
    this.#abandonment = scope.alarm(() => {
      scope.stop(new CsiError('ABORTED', 'kubelet has stopped asking for the volume'));
    });
    this.released = this.#run(steps, ready.resolve);
  }

  /** Why `ready` has not resolved yet. */
  get waitReason(): string {
    return this.#waitReason;
  }

  /** kubelet has asked for the volume, or has asked again. */
  onAsked(): void {
    this.#abandonment.reset(ABANDONED_MS);
  }

  /** kubelet has the volume, and so will not ask again. */
  onPublished(): void {
    this.#abandonment.cancel();
  }

  async #run(steps: PreparationSteps, onReady: (use: EngineMountUse) => void): Promise<void> {
    const { signal } = this.scope;
    const onWait = (reason: string): void => {
      this.#waitReason = reason;
    };
    let use: EngineMountUse | null = null;
    try {
      use = await steps.acquire({ signal, onWait });
      const { ended } = use;
      void whenAborted(ended).then(() => this.scope.stop(ended.reason));
      await steps.adjust(use, { signal, onWait });
      onReady(use);
      await whenAborted(signal);
    } catch (error) {
      this.scope.stop(error);
    }
    await use?.release();
  }
}
