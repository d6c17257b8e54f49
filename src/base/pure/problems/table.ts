/**
 * All kinds of problems. A *problem* is a state that the operator should act on. Anything else is
 * an *event*, and goes only to the log.
 *
 * To add a kind, give it a row in `kinds/`, and raise it with `problemsOf(logger)`. The log,
 * `status`, `doctor`, the console, the metric, the alert and the reference then show it.
 */

import type { ProblemDefinition } from './definition.ts';
import { APPLICATION_PROBLEMS } from './kinds/applications.ts';
import { CLUSTER_PROBLEMS } from './kinds/cluster.ts';
import { CONTAINER_PROBLEMS } from './kinds/containers.ts';
import { DATA_PROBLEMS } from './kinds/data.ts';
import { FILE_PROBLEMS } from './kinds/files.ts';
import { HISTORY_PROBLEMS } from './kinds/history.ts';
import { IDENTITY_PROBLEMS } from './kinds/identity.ts';
import { LOSS_PROBLEMS } from './kinds/loss.ts';
import { MACHINE_PROBLEMS } from './kinds/machine.ts';
import { NODE_PROBLEMS } from './kinds/node.ts';
import { UPKEEP_PROBLEMS } from './kinds/upkeep.ts';
import { VOLUME_PROBLEMS } from './kinds/volumes.ts';

/** The name of a kind. Users' alerts and scripts match it, so a released name stays. */
export type ProblemKind =
  | keyof typeof APPLICATION_PROBLEMS
  | keyof typeof CLUSTER_PROBLEMS
  | keyof typeof CONTAINER_PROBLEMS
  | keyof typeof DATA_PROBLEMS
  | keyof typeof FILE_PROBLEMS
  | keyof typeof HISTORY_PROBLEMS
  | keyof typeof IDENTITY_PROBLEMS
  | keyof typeof LOSS_PROBLEMS
  | keyof typeof UPKEEP_PROBLEMS
  | keyof typeof MACHINE_PROBLEMS
  | keyof typeof NODE_PROBLEMS
  | keyof typeof VOLUME_PROBLEMS;

/** The definition of each kind. */
export const PROBLEMS: Readonly<Record<ProblemKind, ProblemDefinition>> = {
  ...APPLICATION_PROBLEMS,
  ...CLUSTER_PROBLEMS,
  ...CONTAINER_PROBLEMS,
  ...DATA_PROBLEMS,
  ...FILE_PROBLEMS,
  ...HISTORY_PROBLEMS,
  ...IDENTITY_PROBLEMS,
  ...LOSS_PROBLEMS,
  ...UPKEEP_PROBLEMS,
  ...MACHINE_PROBLEMS,
  ...NODE_PROBLEMS,
  ...VOLUME_PROBLEMS,
};

/** Returns the definition of a kind that another node has named, or null for a later release's. */
export function definitionOf(kind: string): ProblemDefinition | null {
  return Object.hasOwn(PROBLEMS, kind) ? PROBLEMS[kind as ProblemKind] : null;
}
