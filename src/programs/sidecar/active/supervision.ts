import type {
  ApplicationInstance,
  Supervision,
} from '../../../application/supervisor/supervisor.ts';
import { abortable } from '../../../base/system/abortable.ts';
import type { Tenure } from '../../../cluster/control/tenure.ts';
import { shardName, STEP_MS } from '../cluster/node-shards.ts';
import type { Request } from './succession.ts';

/** What a copy writes from then on is not kept, so it gets little time to end. */
const LEFT_MS = 1000;

/** The two halves of a node that runs an application beside its sidecar. */
export interface Halves {
  /** See `Succession.ask`. */
  readonly ask: (request: Request) => Promise<void>;
  readonly start: () => Promise<ApplicationInstance>;
  /** Resolves when the sidecar stops sending, for example because the file was restored. */
  readonly left: () => Promise<void>;
}

/** Returns the steps with which a supervisor runs the command only on a file that is complete. */
export function stepsOf({
  ask,
  start,
  left,
}: Halves): Pick<Required<Supervision>, 'check' | 'begin' | 'start' | 'end'> {
  return {
    check: (hosts) => ask({ kind: 'check', hosts }),
    async begin(term: Tenure, signal: AbortSignal) {
      await term.enter(shardName(0), STEP_MS);
      await abortable(() => ask({ kind: 'begin', term: term.number }), signal);
    },
    async start() {
      const copy = await start();
      let hasLeft = false;
      let hasExited = false;
      void left().then(() => {
        hasLeft = !hasExited;
        if (hasLeft) copy.stop(LEFT_MS);
      });
      const exited = copy.exited.then((code) => {
        hasExited = true;
        return hasLeft ? null : code;
      });
      return { exited, stop: (graceMs) => copy.stop(graceMs) };
    },
    end: () => ask({ kind: 'end' }),
  };
}
