import { QuorliteError } from './errors.ts';
import type { NodeId } from './ids.ts';

/** How the entries of a database are replicated. */
export type Protocol = 'raft' | 'chain';

/** The settings that determine which nodes form a database's replication chain. */
export interface ChainPolicy {
  /** The chain's nodes, from head to tail. If empty, the nodes are chosen automatically. */
  readonly order: readonly NodeId[];
  /** The number of nodes in the chain, or per zone if zones are used. 0 means all nodes. */
  readonly length: number;
  /**
   * The zones to use, in order. A suffix sets a zone's node count: `eu:2` means two nodes in `eu`.
   */
  readonly zones: readonly string[];
  /**
   * If `zones` is empty, the chain is spread over this many zones, which are chosen automatically.
   * 0 means that zones are ignored.
   */
  readonly zoneCount: number;
  /**
   * The chain accepts writes only while it has at least this many members. 0 selects the default,
   * which is two, or one for a single-node chain.
   */
  readonly minimum: number;
  /**
   * Forces a restart of a chain whose up-to-date members have all been removed from the cluster. To
   * request the restart, set this to the chain's current epoch (its membership version). The chain
   * then restarts from the node with the newest log, which may lose acknowledged writes. 0 requests
   * no restart.
   */
  readonly restartEpoch: number;
}

/** The current membership of a replication chain. */
export interface ChainView {
  /** Increases with every membership change. */
  readonly epoch: number;
  /** The members, from head to tail. */
  readonly order: readonly NodeId[];
  /** Nodes that will become members once they are running and have caught up with the chain. */
  readonly joining: readonly NodeId[];
  /** With fewer members than this, the chain refuses writes. */
  readonly minimum: number;
  /**
   * The node that removes failed members from the chain and adds new ones. This is always the Raft
   * leader of the cluster. Null during an election.
   */
  readonly coordinator: NodeId | null;
}

/** The default policy, which puts every node of the cluster in the chain. */
export const DEFAULT_POLICY: ChainPolicy = {
  order: [],
  length: 0,
  zones: [],
  zoneCount: 0,
  minimum: 0,
  restartEpoch: 0,
};

const NAMES_MAX = 255;

/**
 * Validates a chain policy sent by a client. Any of its fields may be omitted.
 *
 * @throws {QuorliteError} `invalid-request`
 */
export function checkPolicy(given: unknown): void {
  const names = Object.keys(DEFAULT_POLICY).join(', ');
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw refusal(`the "chain" setting must be an object; valid fields are ${names}`);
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

/** Rethrows `error`, unless it only reports that this node is not a member of the chain. */
export function ignoreNotInChain(error: unknown): void {
  if (!(error instanceof QuorliteError && error.code === 'no-data')) throw error;
}
