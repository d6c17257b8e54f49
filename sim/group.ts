import type { GroupId } from '../src/base/ids.ts';
import type { SimulatedCatalog } from './chain/catalog.ts';
import { chainInvariants } from './chain/invariants.ts';
import type { Counter } from './counters.ts';
import type { Events } from './events.ts';
import { stepInvariants } from './invariants/all.ts';
import { leaseExclusion } from './invariants/lease-exclusion.ts';
import { Comparisons } from './invariants/verify-is-true.ts';
import type { MachineKind } from './machine-kind.ts';
import { Oracle } from './oracle.ts';
import type { Setup } from './plan.ts';
import type { Seat } from './seat.ts';
import type { Trace } from './trace.ts';
import { Truth } from './truth.ts';
import type { WatchedNode } from './watch.ts';
import { Watch } from './watching.ts';

/** A chain has no configuration entries and no quorum. */
const RAFT_RULES = new Set(['I9', 'I17']);

/** One replicated log of the cluster, with the judges that watch it. */
export class SimulatedGroup {
  readonly id: GroupId;
  readonly truth: Truth = new Truth();
  readonly comparisons: Comparisons = new Comparisons();
  readonly watch: Watch;
  /** Null: it is a group of Raft. */
  readonly chain: SimulatedCatalog | null;
  /** It stays in memory on nodes that start from now on. */
  staysAwake = false;
  /** What each node has of it, by its number. */
  seats: readonly Seat[] = [];

  readonly #nodes: WatchedNode[] = [];

  constructor(options: {
    readonly id: GroupId;
    readonly chain: SimulatedCatalog | null;
    readonly kind: MachineKind;
    readonly setup: Setup;
    readonly events: Events;
    readonly trace: Trace;
    readonly count: (counter: Counter) => void;
    /** Invariants that are not asked. */
    readonly unasked: readonly string[];
  }) {
    const { id, kind, setup, events, trace, count, unasked } = options;
    const { truth } = this;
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
        truth,
        electionTimeoutMs: setup.electionTimeoutMs,
        now: () => events.now,
      },
      invariants: invariants.filter((invariant) => !unasked.includes(invariant.id)),
      oracle: new Oracle(truth, setup.keys),
      trace,
      events,
      count,
    });
  }

  /** The next node takes its seat. */
  add(seat: Seat): void {
    this.seats = [...this.seats, seat];
    this.#nodes.push(seat.watched);
  }

  /** What the node has that leads with the highest term; null when none does. */
  leader(): Seat | null {
    let leader: Seat | null = null;
    for (const seat of this.seats) {
      const { core } = seat.watched;
      if (core?.role !== 'leader' || seat.life === null) continue;
      if (leader === null || core.term > (leader.watched.core?.term ?? 0)) leader = seat;
    }
    return leader;
  }
}
