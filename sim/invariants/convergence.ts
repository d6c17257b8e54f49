import type { ChainNode } from '../../src/chain/layout.ts';
import type { Config } from '../../src/raft/config.ts';
import type { Index } from '../../src/raft/entry.ts';
import type { SimulatedGroup } from '../group.ts';
import type { KeptHistory } from '../machine-kind.ts';
import type { Seat } from '../seat.ts';
import { Violation } from '../watch.ts';
import type { Workload } from '../workload.ts';

/** Who leads a group, and its members as that node knows them. */
export interface Leadership {
  readonly seat: Seat;
  readonly term: number;
  readonly config: Config;
}

/**
 * I12: once healed, a group has a leader, every member has applied everything and holds the same
 * content, and nobody waits for anything. Returns null when that is so, else what is missing;
 * throws instead when `insist`. `unavailable` is an answer when too few whole disks are left.
 */
export function requireConvergence(clients: Workload, insist: boolean): string | null {
  const { group } = clients;
  const missing = whatIsMissing(clients);
  if (missing === null || !insist) return missing;
  if (isUnavailable(group)) return 'unavailable';
  throw new Violation('I12', `Convergence: after healing group ${group.id}: ${missing}`);
}

/** Who leads; null when nobody does. */
export function leadershipOf(group: SimulatedGroup): Leadership | null {
  const seat = group.leader();
  const core = seat?.watched.core ?? null;
  return seat === null || core === null ? null : { seat, term: core.term, config: core.config };
}

/**
 * I12, too: while nothing goes wrong, whoever led `before` goes on leading. A change of the members
 * that began before may still end: it can take the leader's vote.
 */
export function requireStability(group: SimulatedGroup, before: Leadership | null): void {
  const after = leadershipOf(group);
  if (before === null || before.term === after?.term || isUnavailable(group)) return;
  if (group.chain === null && before.seat.watched.core?.config !== before.config) return;
  throw new Violation(
    'I12',
    `Stability: after healing term ${before.term} was followed by ${String(after?.term)} without ` +
      'any fault',
  );
}

function whatIsMissing({ group, waiting }: Workload): string | null {
  const { truth, seats } = group;
  const leader = group.leader();
  if (leader?.watched.core === null || leader === null) return 'nobody leads';
  const { commit, config } = leader.watched.core;
  if (commit < truth.commit) return `${leader.id} leads and has not committed everything`;
  const joining = group.chain?.newest?.joining.find(({ id }) =>
    seats.some((seat) => seat.id === id && !seat.node.retired),
  );
  if (joining !== undefined) return `${joining.id} has not joined the chain`;
  for (const { id } of config.members) {
    const seat = seats.find((candidate) => candidate.id === id);
    if (seat === undefined || seat.node.retired) continue;
    const { life, machine, watched } = seat;
    const state = seat.isWitness ? seat.replica : machine;
    if (life === null || state === null) return `${id} does not run`;
    if (state.applied !== commit) return `${id} has applied ${state.applied} of ${commit}`;
    if (machine !== null) truth.agree(commit, machine.digest, id);
    if (watched.owed > 0) return `${id} owes ${watched.owed} outcomes`;
    if (watched.damaged) return `${id} waits for the copy that replaces its state`;
    if (watched.core?.recovering === true) return `${id} is still recovering`;
  }
  const holders = seats.filter(({ replica }) => replica?.isOutside !== true);
  const difference = differenceOf(holders.map(({ machine }) => machine?.history() ?? null));
  if (difference !== null) return `the changes of entry ${difference} are not the same everywhere`;
  const stray = seats.find(
    ({ life, node, watched }) =>
      life !== null && !node.retired && watched.core?.config.voters.length === 0,
  );
  if (stray !== undefined) return `${stray.id} was let in and nobody knows it`;
  if (waiting > 0) return `${waiting} clients wait`;
  return null;
}

/** The first entry whose changes one node has otherwise than another one that keeps them, too. */
function differenceOf(histories: readonly (KeptHistory | null)[]): Index | null {
  const kept = histories.filter((history) => history !== null);
  const after = Math.max(...kept.map((history) => history.after));
  const known = new Map<Index, string>();
  for (const [at, { records }] of kept.entries()) {
    const common = records.filter(({ index }) => index > after);
    for (const { index, digest } of common)
      if (at === 0) known.set(index, digest);
      else if (known.get(index) !== digest) return index;
    const indexes = new Set(common.map(({ index }) => index));
    for (const index of known.keys()) if (!indexes.has(index)) return index;
  }
  return null;
}

/** Whether lies of disks, or machines gone for good, took a majority away. */
function isUnavailable({ seats, chain }: SimulatedGroup): boolean {
  if (chain !== null) {
    // Or the last node of a chain that had every entry, or one that its policy needs.
    const main = seats[0]?.node.seats[0]?.group;
    const { complete = [], order = [], joining = [], minimum = 0 } = chain.newest ?? {};
    const running = seats.filter(({ node, life }) => !node.retired && life !== null);
    const whole = running.filter(({ watched }) => !watched.tainted && !watched.damaged);
    const count = (nodes: readonly ChainNode[], among: readonly Seat[]): number =>
      nodes.filter(({ id }) => among.some((seat) => seat.id === id)).length;
    const isStopped =
      count(complete, whole) === 0 || count([...order, ...joining], running) < minimum;
    return (main !== undefined && isUnavailable(main)) || (chain.newest !== null && isStopped);
  }
  const configs = seats
    .flatMap(({ watched }) => watched.core?.config ?? [])
    .filter(({ voters }) => voters.length > 0);
  return configs.some(({ voters }) => {
    const whole = voters.filter((id) => {
      const seat = seats.find((candidate) => candidate.id === id);
      if (seat === undefined) return false;
      return !seat.node.retired && !seat.watched.tainted && seat.life !== null;
    });
    return whole.length <= voters.length / 2;
  });
}
