import type { Random } from '../../base/pure/prng.ts';
import type { Agent, AgentParts } from './agent.ts';

/** Timeout for one short step, such as a change of the catalog. */
export const STEP_MS = 10_000;

/** What a member of a cluster has for managing databases. */
export interface Parts extends AgentParts {
  readonly random: Random;
  readonly agent: Agent;
}
