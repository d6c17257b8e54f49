import { must } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { holdsData } from '../../chain/placement.ts';
import { EMPTY_CONFIG, encodeConfig } from '../../raft/config-codec.ts';
import type { Config, Member } from '../../raft/config.ts';
import type { Write } from '../../raft/effects.ts';
import type { RestoredGroup } from '../node-ports.ts';
import { FEW_VOTERS } from './few-voters.ts';
import type { JoinPlan } from './join-plan.ts';

/**
 * Returns the first journal write of a new group: entry 1 in term 1, which lists the members. Every
 * other member writes an identical entry or receives this one through replication.
 */
export function foundingWrite(members: readonly Member[]): Write {
  const config = { ...EMPTY_CONFIG, voters: members.map(({ id }) => id), members };
  return {
    ticket: 0,
    hardState: { term: 1, vote: null },
    installed: null,
    entries: [{ index: 1, term: 1, kind: 'config', data: encodeConfig(config) }],
    compacted: null,
    commit: 0,
  };
}

/**
 * Returns the first journal write of a cluster that `founder` creates on behalf of all `members`.
 * It holds two membership entries: the first lists only `founder`, and the second lists all
 * `members`. Both are marked as committed at once. No other leader can overwrite them, because the
 * other nodes cannot be elected until they have received both entries.
 */
export function foundingWriteOfOne(founder: Member, members: readonly Member[]): Write {
  const write = foundingWrite([founder]);
  const others = foundingWrite(members).entries.map((entry) => ({ ...entry, index: 2 }));
  return { ...write, entries: [...write.entries, ...others], commit: 2 };
}

/** Builds the initial state of a new replication group from the group's first journal write. */
export function foundedGroup(write: Write): RestoredGroup {
  const { installed: mark, entries, commit } = write;
  const hardState = must(
    write.hardState,
    () => 'The first journal write of a new replication group lacks the Raft term and vote',
  );
  return { hardState, mark, entries, commit, recovering: null };
}

/**
 * Returns the initial members for a new group, which are the cluster's voters. Voters that are
 * leaving the cluster are omitted, unless all of them are leaving.
 */
export function foundersIn({ members, voters }: Config): readonly Member[] {
  const all = members.filter(({ id }) => voters.includes(id));
  const staying = all.filter(({ role }) => role !== 'leaving');
  return staying.length > 0 ? staying : all;
}

/**
 * Returns the initial members for a new replication group whose data exists only on `self`. The
 * other members get the data from the leader, so `self` must be able to lead. With Raft, it must be
 * a voter. With chain replication, any node that stores data can lead.
 *
 * @throws {QuorliteError} `unavailable` if `self` cannot lead the group
 */
export function foundersOfCopy(config: Config, self: Member, isChain: boolean): readonly Member[] {
  const founders = foundersIn(config);
  // In a large cluster, the catalog lets only a few of the voters vote.
  const own = config.members.find(({ id, role }) => id === self.id && role === 'voter');
  if (founders.length >= FEW_VOTERS && own !== undefined && !founders.includes(own))
    return [...founders, own];
  const candidates = isChain ? config.members.filter(holdsData) : founders;
  if (candidates.some(({ id }) => id === self.id)) return founders;
  const others = candidates.filter(holdsData).map(({ id }) => id);
  throw new QuorliteError(
    'unavailable',
    'Cannot create the database: this node does not vote, or is leaving the cluster. ' +
      `Send the request to one of ${others.join(', ')}`,
  );
}

/** Empty join settings: the node waits until it is given addresses. */
export const EMPTY_JOIN_PLAN: JoinPlan = { join: [], founders: '', isAlone: false };

/**
 * Builds the join settings from the node's options.
 *
 * @throws {QuorliteError} `configuration` if `expect`, the expected number of initial members, is
 *   not 0 and differs from the number of distinct addresses, including this node's own
 */
export function planJoin(options: Parameters<typeof foundersOf>[0]): JoinPlan {
  const { join, expect } = options;
  const isAlone = join.length === 0 && expect === 0;
  return { join, founders: foundersOf(options), isAlone };
}

/**
 * Returns the addresses of a new cluster's initial members: `self` and `join`, sorted and separated
 * by commas. `expect` is the expected number of initial members. If it is 0, the result is ''.
 *
 * The cluster is created only when all listed nodes are connected and have the same list. This
 * prevents two subsets of the nodes from each creating a cluster.
 *
 * @throws {QuorliteError} `configuration` if the number of addresses differs from `expect`
 */
export function foundersOf(options: {
  /** This node's advertised address. */
  readonly self: Address;
  readonly join: readonly Address[];
  readonly expect: number;
}): string {
  const { self, join, expect } = options;
  if (expect === 0) return '';
  const addresses = [...new Set([...join, self])].sort();
  if (addresses.length === expect) return addresses.join(',');
  throw new QuorliteError(
    'configuration',
    `Cannot create a cluster of ${expect} nodes: ` +
      'the number of nodes in --join, including this node, ' +
      `is ${addresses.length} (${addresses.join(', ')}). ` +
      'To add this node to a running cluster, set --bootstrap-expect to 0. ' +
      'A second application needs a cluster of its own. To create one, ' +
      'on every node, set --join to the --peer-advertise addresses of all initial members. ' +
      'Set --bootstrap-expect to the number of initial members',
  );
}
