import { QuorliteError } from './errors.ts';
import type { NodeId } from './ids.ts';

/** How the entries of a database are replicated. */
export type Protocol = 'raft' | 'chain';

/** Which nodes a chain should have. */
export interface ChainPolicy {
  /** Exactly these nodes, from head to tail; empty: the coordinator chooses. */
  readonly order: readonly NodeId[];
  /** The number of nodes, in each zone if zones are used; 0: all nodes. */
  readonly length: number;
  /**
   * The zones to use, in order. A suffix sets a zone's node count: `eu:2` means two nodes in `eu`.
   */
  readonly zones: readonly string[];
  /** Without `zones`: the number of zones that the coordinator chooses; 0: it ignores zones. */
  readonly zoneCount: number;
  /**
   * Minimum number of members for accepting writes. 0 means two, or one for a single-node chain.
   */
  readonly minimum: number;
  /**
   * If the chain is stopped in this epoch and its last members have been removed from the cluster,
   * it restarts from the node with the newest log. Acknowledged writes may be lost. 0 disables it.
   */
  readonly restartEpoch: number;
}

/** The nodes that a chain has now. */
export interface ChainView {
  /** Increases with every membership change. */
  readonly epoch: number;
  /** The members, from head to tail. */
  readonly order: readonly NodeId[];
  /** Nodes that become members once they run and have caught up. */
  readonly joining: readonly NodeId[];
  /** With fewer members than this, the chain refuses writes. */
  readonly minimum: number;
  /** The leader of the catalog, which repairs the chain; null during an election. */
  readonly coordinator: NodeId | null;
}

/** A chain over all nodes. */
export const DEFAULT_POLICY: ChainPolicy = {
  order: [],
  length: 0,
  zones: [],
  zoneCount: 0,
  minimum: 0,
  restartEpoch: 0,
};

const NAMES_MAX = 255;

/** Checks part of a policy that a client sent. @throws {QuorliteError} `invalid-request` */
export function checkPolicy(given: unknown): void {
  const names = Object.keys(DEFAULT_POLICY).join(', ');
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw refusal(`chain must be an object; its fields are ${names}`);
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(DEFAULT_POLICY, name))
      throw refusal(`unknown field "chain.${name}"; valid fields are ${names}`);
    if (name === 'order' || name === 'zones') {
      if (!isNames(value)) throw refusal(`chain.${name} must be a list of unique names`);
    } else if (!Number.isSafeInteger(value) || value < 0)
      throw refusal(`chain.${name} must be an integer, 0 or more`);
  }
}

function isNames(value: unknown): boolean {
  if (!Array.isArray(value) || value.length > NAMES_MAX) return false;
  const isName = (one: unknown): boolean => typeof one === 'string' && /^.{1,255}$/.test(one);
  return value.every(isName) && new Set(value).size === value.length;
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot change the settings: ${reason}`);
}

/** Error handler for `caughtUp()`. Ignores the error that says this node is not in the chain. */
export function unlessOutside(error: unknown): void {
  if (!(error instanceof QuorliteError && error.code === 'no-data')) throw error;
}
