import { type ChainPolicy, DEFAULT_POLICY } from '../../../src/base/pure/chain-policy.ts';
import type { Clock } from '../../../src/base/pure/clock.ts';
import type { Layout } from '../../../src/replication/chain/layout.ts';
import type { Chains } from '../../../src/replication/host/chains/chains.ts';
import type { ChainCatalog } from '../../../src/replication/host/chains/record.ts';
import { FIRST_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { Index, Position, Term } from '../../../src/replication/raft/entry.ts';
import { DONE, type Executed } from '../../../src/replication/replica/machine.ts';
import type { Replica } from '../../../src/replication/replica/replica.ts';
import type { GlobalLog } from '../global-log.ts';

/** The simulated latency of a catalog read. */
const READ_MS = 0.5;
const SAVE_MS = 2000;

/**
 * Simulates the catalog, which stores the replication chain's layout (its members and their order).
 * Each layout change appends an entry to the main database's Raft log. A node sees the change once
 * it has applied that entry. Unlike the real catalog, this one executes no SQL.
 */
export class SimulatedCatalog {
  policy: ChainPolicy;
  readonly #globalLog: GlobalLog;
  /**
   * Each configuration of the replication chain that a leader has appended to the log, whether
   * committed or not. Sorted by log index.
   */
  readonly #saves: (Position & { readonly layout: Layout })[] = [];

  constructor(globalLog: GlobalLog, policy: Partial<ChainPolicy>) {
    this.#globalLog = globalLog;
    this.policy = { ...DEFAULT_POLICY, ...policy };
  }

  /** Returns the chain layouts committed up to log index `through`, oldest first. */
  layouts(through: Index = Infinity): readonly Layout[] {
    const stored: Layout[] = [];
    for (const { index, term, layout } of this.#saves) {
      const isCommitted = index <= through && this.#globalLog.committed[index - 1]?.term === term;
      if (isCommitted && layout.revision === stored.length + 1) stored.push(layout);
    }
    return stored;
  }

  get newest(): Layout | null {
    return this.layouts().at(-1) ?? null;
  }

  ofEpoch(epoch: Term): Layout | null {
    return this.layouts().find((layout) => layout.epoch === epoch) ?? null;
  }

  /**
   * Connects a node to this catalog, so that the node can save and receive changes to the members
   * of the replication chain. The changes are committed through the Raft log of `replica`.
   */
  attach(chains: Chains, replica: Replica, clock: Clock): void {
    const save: ChainCatalog['save'] = (layouts, done) => {
      const run = (): Executed => {
        const { last, currentTerm: term } = replica.core;
        for (const layout of layouts.values()) this.#saves.push({ index: last + 1, term, layout });
        this.#saves.sort((left, right) => left.index - right.index);
        return DONE;
      };
      const deadline = clock.now() + SAVE_MS;
      replica.propose({ run, deadline, done: () => void clock.after(2 * READ_MS, done) });
    };
    const policy = (): ChainPolicy => this.policy;
    const follow = (index: Index): void => {
      const record = {
        layout: this.layouts(index).at(-1) ?? null,
        maker: null,
        get policy(): ChainPolicy {
          return policy();
        },
      };
      chains.follow({ records: new Map([[FIRST_GROUP, record]]), index, save });
      replica.whenApplied(index + 1, () => {
        const { applied } = replica;
        if (applied > index) clock.after(READ_MS, () => follow(applied));
      });
    };
    follow(replica.applied);
  }
}
