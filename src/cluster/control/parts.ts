import type { Random } from '../../base/pure/prng.ts';
import type { Agent, AgentParts } from './agent.ts';

/** Timeout for one short step, such as a change of the catalog. */
export const STEP_MS = 10_000;

/**
 * How long a header may wait behind other writes and an open transaction. It must outlast them, or
 * it would lose its place in the queue again and again.
 */
export const HEADER_MS = 90_000;

/** What a member of a cluster has for managing databases. */
export interface Parts extends AgentParts {
  readonly random: Random;
  readonly agent: Agent;
}
