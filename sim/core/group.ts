import type { GroupId } from '../../src/base/pure/ids.ts';
import type { Events } from '../common/events.ts';
import type { SimulatedCatalog } from './chain/catalog.ts';
import { chainInvariants } from './chain/invariants.ts';
import type { Counter } from './counters.ts';
import { GlobalLog } from './global-log.ts';
import { stepInvariants } from './invariants/all.ts';
import { leaseExclusion } from './invariants/lease-exclusion.ts';
import { TrueContact } from './invariants/true-contact.ts';
import { Comparisons } from './invariants/verification.ts';
import type { MachineKind } from './machine-kind.ts';
import { Oracle } from './oracle.ts';
import type { Participant } from './participant.ts';
import type { Setup } from './plan.ts';
import type { Trace } from './trace.ts';
import type { WatchedNode } from './watch.ts';
import { Watch } from './watching.ts';

/** Ids of the invariants about configuration entries and quorums, which only Raft groups have. */
const RAFT_RULES = new Set(['I9', 'I17']);

/** One replication group of the cluster, with its invariant checkers. */
export class SimulatedGroup {
  readonly id: GroupId;
  readonly globalLog: GlobalLog = new GlobalLog();
  readonly comparisons: Comparisons = new Comparisons();
  readonly watch: Watch;
  readonly contact: TrueContact = new TrueContact();
  /** Stores which nodes form the group's replication chain. Null if the group uses Raft. */
  readonly chain: SimulatedCatalog | null;
  /** If true, simulated nodes that start from now on do not unload this group when it is idle. */
  staysAwake = false;
  /** Each node's state for this group, indexed by node number. */
  participants: readonly Participant[] = [];

  readonly #nodes: WatchedNode[] = [];

  constructor(options: {
    readonly id: GroupId;
    readonly chain: SimulatedCatalog | null;
    readonly kind: MachineKind;
    readonly setup: Setup;
    readonly events: Events;
    readonly trace: Trace;
    readonly count: (counter: Counter) => void;
    /** The ids of the invariants to skip. */
    readonly skipped: readonly string[];
  }) {
    const { id, kind, setup, events, trace, count, skipped } = options;
    const { globalLog } = this;
    this.id = id;
    this.chain = options.chain;
    const invariants =
      options.chain === null
        ? [...stepInvariants(kind), leaseExclusion(this)]
        : [
            ...stepInvariants(kind).filter((one) => !RAFT_RULES.has(one.id)),
            ...chainInvariants(this, options.chain),
          ];
    this.watch = new Watch({
      world: {
        nodes: this.#nodes,
        globalLog,
        electionTimeoutMs: setup.electionTimeoutMs,
        now: () => events.now,
      },
      invariants: invariants.filter((invariant) => !skipped.includes(invariant.id)),
      oracle: new Oracle(globalLog, setup.keys),
      trace,
      events,
      count,
    });
  }

  /** Adds the next node to the group. */
  add(participant: Participant): void {
    this.participants = [...this.participants, participant];
    this.#nodes.push(participant.watched);
  }

  /** Returns the running leader with the highest term, or null if there is none. */
  leader(): Participant | null {
    let leader: Participant | null = null;
    for (const participant of this.participants) {
      const { core } = participant.watched;
      if (core?.role !== 'leader' || participant.lifetime === null) continue;
      if (leader === null || core.term > (leader.watched.core?.term ?? 0)) leader = participant;
    }
    return leader;
  }
}
