import type { ChainNode } from '../../../src/replication/chain/layout.ts';
import type { Config } from '../../../src/replication/raft/config.ts';
import type { Index } from '../../../src/replication/raft/entry.ts';
import type { SimulatedGroup } from '../group.ts';
import type { KeptHistory } from '../machine-kind.ts';
import type { Participant } from '../participant.ts';
import { Violation } from '../watch.ts';
import type { Workload } from '../workload.ts';

/**
 * If clients attempt at least this many writes after all faults have ended, at least one write must
 * succeed. A smaller number of writes could all fail by chance.
 */
const WRITES_MIN = 10;

/** The leader of a group, with its term and configuration. */
export interface Leadership {
  readonly participant: Participant;
  readonly term: number;
  readonly config: Config;
  /** How many nodes are joining its chain. Each may begin one more term. */
  readonly joining: number;
}

/**
 * Checks that the group has recovered after all faults have ended (invariant I12 in
 * sim/core/README.md). It must have a leader and no pending requests. All members must have
 * applied the whole log and have the same content. Returns null on success.
 *
 * If the group has not recovered:
 * - If `isFinal` is false, returns a description of the unmet condition.
 * - If `isFinal` is true and too few intact nodes remain for a recovery, returns 'unavailable'.
 * - Otherwise, throws a `Violation`.
 */
export function requireConvergence(clients: Workload, isFinal: boolean): string | null {
  const { group } = clients;
  const missing = whatIsMissing(clients);
  if (missing === null || !isFinal) return missing;
  if (isUnavailable(group)) return 'unavailable';
  throw new Violation(
    'I12',
    `Group ${group.id} did not recover after all faults ended: ${missing}`,
  );
}

/** Returns the group's current leadership; null if it has no leader. */
export function leadershipOf(group: SimulatedGroup): Leadership | null {
  const participant = group.leader();
  const core = participant?.watched.core ?? null;
  return participant === null || core === null
    ? null
    : {
        participant,
        term: core.term,
        config: core.config,
        joining: group.chain?.newest?.joining.length ?? 0,
      };
}

/**
 * Checks that the leader has not changed since `before` was recorded (invariant I12 in
 * sim/core/README.md). The check is skipped if the Raft membership has changed since then,
 * because a membership change may demote the leader. A chain may get a term for each joining node.
 */
export function requireStability(group: SimulatedGroup, before: Leadership | null): void {
  const after = leadershipOf(group);
  if (before === null || before.term === after?.term || isUnavailable(group)) return;
  if (after?.participant === before.participant && after.term <= before.term + before.joining)
    return;
  if (group.chain === null && before.participant.watched.core?.config !== before.config) return;
  throw new Violation(
    'I12',
    `Stability: the term changed from ${before.term} to ${String(after?.term)} ` +
      'although all faults had ended',
  );
}

/**
 * Checks that at least one write succeeded among those sent to the group's members since the time
 * `since` (invariant I12 in sim/core/README.md).
 */
export function requireProgress({ group, history }: Workload, since: number): void {
  const members = new Set(leadershipOf(group)?.config.members.map(({ id }) => id));
  const writes = history.records.filter(
    ({ level, calledAt, node }) =>
      level === 'write' && calledAt >= since && members.has(group.participants[node]?.id ?? ''),
  );
  if (writes.length < WRITES_MIN || writes.some(({ outcome }) => outcome === 'ok')) return;
  throw new Violation(
    'I12',
    `In group ${group.id}, none of ${writes.length} writes succeeded after all faults ended`,
  );
}

function whatIsMissing({ group, waiting }: Workload): string | null {
  const { globalLog, participants } = group;
  const leader = group.leader();
  if (leader?.watched.core === null || leader === null) return 'there is no leader';
  const { commit, config } = leader.watched.core;
  if (commit < globalLog.commit) return `the leader ${leader.id} is behind the global commit index`;
  const joining = group.chain?.newest?.joining.find(({ id }) =>
    participants.some((participant) => participant.id === id && !participant.node.retired),
  );
  if (joining !== undefined) return `${joining.id} has not joined the chain`;
  for (const { id } of config.members) {
    const participant = participants.find((candidate) => candidate.id === id);
    if (participant === undefined || participant.node.retired) continue;
    const { lifetime, machine, watched } = participant;
    const state = participant.isWitness ? participant.replica : machine;
    if (lifetime === null || state === null) return `${id} is not running`;
    if (state.applied !== commit)
      return `${id} has applied ${state.applied} of ${commit} committed entries`;
    if (machine !== null) globalLog.requireDigest(commit, machine.digest, id);
    if (watched.pendingRequests > 0) return `${id} has ${watched.pendingRequests} pending requests`;
    if (watched.damaged) return `${id} is waiting for a snapshot to repair its state`;
    if (watched.core?.recovering === true) return `${id} is still recovering`;
  }
  const holders = participants.filter(({ id }) => config.members.some((one) => one.id === id));
  const difference = differenceOf(holders.map(({ machine }) => machine?.history() ?? null));
  if (difference !== null) return `the changes of entry ${difference} differ between nodes`;
  const stray = participants.find(
    ({ lifetime, node, watched }) =>
      lifetime !== null && !node.retired && watched.core?.config.voters.length === 0,
  );
  if (stray !== undefined) return `${stray.id} was admitted but has no configuration`;
  if (waiting > 0) return `${waiting} clients are still waiting`;
  return null;
}

/** Returns the first log index at which the nodes' retained change histories differ, or null. */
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

/** Whether disk corruption or permanently lost nodes have left the group without a majority. */
function isUnavailable({ participants, chain }: SimulatedGroup): boolean {
  if (chain !== null) {
    // A chain also stops if it loses the last node that has all committed entries, or falls below
    // its minimum size.
    const main = participants[0]?.node.participants[0]?.group;
    const { complete = [], order = [], joining = [], minimum = 0 } = chain.newest ?? {};
    const running = participants.filter(({ node, lifetime }) => !node.retired && lifetime !== null);
    const whole = running.filter(({ watched }) => !watched.tainted && !watched.damaged);
    const count = (nodes: readonly ChainNode[], among: readonly Participant[]): number =>
      nodes.filter(({ id }) => among.some((participant) => participant.id === id)).length;
    const isStopped =
      count(complete, whole) === 0 || count([...order, ...joining], running) < minimum;
    return (main !== undefined && isUnavailable(main)) || (chain.newest !== null && isStopped);
  }
  const configs = participants
    .flatMap(({ watched }) => watched.core?.config ?? [])
    .filter(({ voters }) => voters.length > 0);
  return configs.some(({ voters }) => {
    const whole = voters.filter((id) => {
      const participant = participants.find((candidate) => candidate.id === id);
      if (participant === undefined) return false;
      return (
        !participant.node.retired && !participant.watched.tainted && participant.lifetime !== null
      );
    });
    return whole.length <= voters.length / 2;
  });
}
