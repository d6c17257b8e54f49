import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import type { LoadParts } from './loads.ts';
import type { DatabaseRegistry } from './registry.ts';

/** What a service needs that works on the databases of a cluster. */
export interface ClusterParts extends LoadParts {
  readonly catalog: ReplicatedDatabase;
  readonly databases: DatabaseRegistry;
}
