/** The report on which losses of nodes a cluster would survive. */

import type { Incarnation, NodeId } from './ids.ts';

/**
 * How well a database is protected, from worst to best.
 *
 * - `unavailable`: the running nodes cannot serve it.
 * - `damaged`: each copy has a part that cannot be read.
 * - `at-risk`: a loss that it should survive would destroy acknowledged data.
 * - `unknown`: it may be at risk, but a node that runs does not say what it has.
 * - `degraded`: a loss that it should survive would stop it, and destroy nothing.
 * - `healthy`: it survives all that its nodes allow. With one node, that is nothing.
 */
export type RedundancyState = (typeof REDUNDANCY_STATES)[number];

/** All states, the worst first. */
export const REDUNDANCY_STATES = [
  'unavailable',
  'damaged',
  'at-risk',
  'unknown',
  'degraded',
  'healthy',
] as const;

/** After this time, a silent member is no longer expected to return with its disk. */
export const LONG_SILENCE_MS = 3_600_000;

/** Why a silent member counts as no copy. Each text follows the member's id. */
export const ABSENCE_TEXTS = {
  empty: 'has come back without its data',
  long: 'has been silent for over an hour',
} as const;

/** A member that counts as no copy. */
export interface AbsentMember {
  readonly incarnation: Incarnation;
  readonly absence: keyof typeof ABSENCE_TEXTS;
}

/** Checks a stored value, which a later release may have written. */
export function isAbsentMember(value: unknown): value is AbsentMember {
  const { incarnation, absence } = (value ?? {}) as Record<string, unknown>;
  return typeof incarnation === 'string' && (absence === 'empty' || absence === 'long');
}

/** A loss of nodes, at once and for good, that would not be survived. */
export interface NodeLoss {
  readonly nodes: readonly NodeId[];
  /**
   * - `data-loss`: acknowledged data would be gone, or may be.
   * - `recovery`: the data would remain, but only an operator could make it available.
   * - `outage`: it would be unavailable until another node returns.
   */
  readonly effect: 'data-loss' | 'recovery' | 'outage';
}

/** Why a node does not protect a database as it should. */
export interface RedundancyCause {
  readonly node: NodeId;
  /**
   * - `silent`, `unknown`, `sick`: see `RedundancyNode.state`.
   * - `no-room`: its disk has no room for the newest writes, or it is a witness that has dropped
   *   entries that a voter lacks.
   * - `damaged`: its copy or its log waits for a repair.
   * - `behind`: it lacks acknowledged entries.
   */
  readonly kind: 'silent' | 'unknown' | 'sick' | 'no-room' | 'damaged' | 'behind';
  /** Set if a `silent` node counts as no copy. */
  readonly absence?: AbsentMember['absence'];
}

/** Where the whole copies of a database or a volume are, and which losses it would not survive. */
export interface Survival {
  readonly state: RedundancyState;
  /** Whether it is on all nodes, on a team (the setting `copies`), or on a chain. */
  readonly placement: 'all' | 'team' | 'chain';
  /** Its voters, or the nodes that its chain may use. */
  readonly nodes: readonly NodeId[];
  /** It should survive the loss of any so many of `nodes`. */
  readonly tolerates: number;
  /** The nodes of each list have a whole copy together, such as a lagging node and the witness. */
  readonly copies: readonly (readonly NodeId[])[];
  /**
   * The smallest losses with each effect. The list covers single nodes, and up to `tolerates` nodes
   * at once. A node that is silent and not in the loss is expected to return with its disk, unless
   * its cause has an `absence`.
   */
  readonly losses: readonly NodeLoss[];
  /** Empty if the state is `healthy`. */
  readonly causes: readonly RedundancyCause[];
}

/** The databases and volumes for which the answer is the same. */
export interface SurvivalGroup extends Survival {
  /** Whether it applies to the catalog, which has the members, the users and the names. */
  readonly catalog: boolean;
  /** At most `limit` names. The databases of a volume are not listed. */
  readonly databases: readonly string[];
  readonly databaseCount: number;
  readonly volumes: readonly string[];
  readonly volumeCount: number;
}

/** A member, as the node that makes the report sees it. */
export interface RedundancyNode {
  readonly id: NodeId;
  /** Only release 0.7 reports `unknown`, for a member of 0.6. The disk of a `sick` one hangs. */
  readonly state: 'up' | 'sick' | 'unknown' | 'silent';
  readonly witness: boolean;
  /** On a witness, the size of what it keeps for voters that lag. */
  readonly keptBytes: number;
}

/** The answer for the whole cluster. */
export interface RedundancyReport {
  /** The worst state of `groups`. */
  readonly state: RedundancyState;
  readonly nodes: readonly RedundancyNode[];
  /** The worst come first. */
  readonly groups: readonly SurvivalGroup[];
}

/** Options of a report. */
export interface RedundancyOptions {
  /** The most names in each list. Default: all. */
  readonly limit?: number | undefined;
  /** A member that takes longer to answer is silent. Default and maximum: 5 seconds. */
  readonly timeoutMs?: number | undefined;
}
