import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { Reconciler } from '../control/reconciler.ts';
import type { LoadParts } from '../history/publish.ts';

/** What a service needs that works on the databases of a cluster. */
export interface ClusterParts extends LoadParts {
  readonly catalog: ReplicatedDatabase;
  readonly reconciler: Reconciler;
}
