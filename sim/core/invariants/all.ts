import type { MachineKind } from '../machine-kind.ts';
import type { Invariant } from '../watch.ts';
import { boundedResources } from './bounded-resources.ts';
import { committedIsDurable } from './committed-is-durable.ts';
import { configurationSafety } from './configuration-safety.ts';
import { damagedState } from './damaged-state.ts';
import { electionSafety } from './election-safety.ts';
import { heardByQuorum } from './heard-by-quorum.ts';
import { leaderAppendOnly } from './leader-append-only.ts';
import { leaderCompleteness } from './leader-completeness.ts';
import { logMatching } from './log-matching.ts';
import { monotonicState } from './monotonic-state.ts';
import { noUndurablePromises } from './no-undurable-promises.ts';
import { readyLeader } from './ready-leader.ts';
import { stateMachineSafety } from './state-machine-safety.ts';

/**
 * Creates the invariants that are checked after every simulation step.
 *
 * Linearizability, exactly-once execution and convergence (invariants I10 to I12) are not included,
 * because they are checked at the end of the run. The caller adds the check of leader leases (I14,
 * `lease-exclusion.ts`), because that check needs direct access to the Raft instances.
 */
export function stepInvariants(kind: MachineKind): Invariant[] {
  return [
    electionSafety(),
    leaderAppendOnly(),
    logMatching(),
    leaderCompleteness(),
    committedIsDurable(),
    stateMachineSafety(kind),
    monotonicState(),
    noUndurablePromises(),
    configurationSafety(),
    boundedResources(),
    heardByQuorum(),
    damagedState(),
    readyLeader(),
  ];
}
