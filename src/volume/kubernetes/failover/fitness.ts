import { messageOf } from '../../../base/pure/errors.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import type { DatabaseRegistry } from '../../../cluster/local/registry.ts';
import type { Attachments } from '../../service/tenures/attachments.ts';

/** The pauses between checks. A node that starts should get its label soon. */
const PAUSE_MS = { fit: 2000, unfit: 250 };

/** What `FitnessChecks` works with. */
export interface FitnessParts {
  readonly attachments: Pick<Attachments, 'checkFit'>;
  readonly databases: Pick<DatabaseRegistry, 'lacking'>;
  readonly scope: Scope;
  readonly onChange: () => void;
}

/** Repeats the checks with which a mount begins. They can take long, so nothing waits for them. */
export class FitnessChecks {
  /** Why this node would refuse a mount, or null. */
  refusal: string | null = 'this node is still starting';
  /** Whether all copies were current at some time. Reset it when the node has been away. */
  isCaughtUp = false;
  readonly #parts: FitnessParts;

  constructor(parts: FitnessParts) {
    this.#parts = parts;
    parts.scope.spawn(this.#run());
  }

  get #isFit(): boolean {
    return this.refusal === null && this.isCaughtUp;
  }

  async #run(): Promise<void> {
    const { attachments, databases, scope, onChange } = this.#parts;
    while (!scope.isStopped) {
      const wasFit = this.#isFit;
      try {
        await attachments.checkFit('mount volumes');
        this.refusal = null;
        this.isCaughtUp ||= (await databases.lacking(STEP_MS)) === 0;
      } catch (error) {
        scope.expect(error, isOperational);
        this.refusal = messageOf(error);
      }
      if (this.#isFit !== wasFit) onChange();
      await scope.sleep(this.#isFit ? PAUSE_MS.fit : PAUSE_MS.unfit);
    }
  }
}
