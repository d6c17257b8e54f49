import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { Scheduler } from '../background/scheduler.ts';
import type { Losses } from '../control/losses.ts';
import type { Reconciler } from '../control/reconciler.ts';
import type { LoadParts } from '../history/publish.ts';
import type { ShortHistory } from '../history/short-history.ts';
import type { RunningNode } from '../local/node-options.ts';
import type { Scrubber } from '../scrub/scrubber.ts';

/** What a service needs that works on the databases of a cluster. */
export interface ClusterParts extends LoadParts {
  readonly catalog: ReplicatedDatabase;
  readonly losses: Losses;
  readonly reconciler: Reconciler;
  readonly scheduler: Scheduler;
  readonly shortHistory: ShortHistory;
}

/** A node as its background services see it. It has a scheduler once it has `entered`. */
export interface ScheduledNode extends RunningNode {
  readonly databases: RunningNode['databases'] & {
    readonly scheduler: Scheduler | null;
    readonly scrubber: Scrubber | null;
    readonly recoveryLosses: readonly string[];
  };
}
