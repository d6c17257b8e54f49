import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { LoadParts } from './loads.ts';
import type { Reconciler } from './reconciler.ts';

/** What a service needs that works on the databases of a cluster. */
export interface ClusterParts extends LoadParts {
  readonly catalog: ReplicatedDatabase;
  readonly reconciler: Reconciler;
}
