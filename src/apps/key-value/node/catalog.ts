import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { DEFAULT_POLICY } from '../../../base/pure/chain-policy.ts';
import type { Layout } from '../../../replication/chain/layout.ts';
import type { Chains } from '../../../replication/host/chains/chains.ts';
import { FIRST_GROUP } from '../../../replication/host/node-ports.ts';
import type { Replica } from '../../../replication/replica/replica.ts';
import type { Proposer } from '../../../replication/standalone/proposer.ts';
import type { StateMachine } from '../../../replication/standalone/state-machine.ts';
import { decodeJson, encodeJson } from '../formats.ts';
import { ATTEMPT_MS } from './protocol.ts';

/** The replication chain's settings. As in go-craq, it accepts writes even with one node left. */
const POLICY = { ...DEFAULT_POLICY, minimum: 1 };

/**
 * Returns whether a process is a coordinator. Coordinators decide which nodes form the replication
 * chain. They store no client data.
 */
export function isCoordinator({ role }: { readonly role: string }): boolean {
  return role === 'voter';
}

/**
 * The replicated metadata of a cluster with a single chain. It holds only the chain's layout (its
 * members and their order). Coordinators vote on changes; the other nodes only receive them.
 */
export class Catalog implements StateMachine {
  layout: Layout | null = null;
  #isClosed = false;

  apply(command: Uint8Array): Uint8Array {
    const next = decodeJson(command) as Layout;
    if (next.revision === (this.layout?.revision ?? 0) + 1) this.layout = next;
    return NO_BYTES;
  }

  snapshot(): Uint8Array {
    return encodeJson(this.layout);
  }

  restore(snapshot: Uint8Array): void {
    this.layout = decodeJson(snapshot) as Layout | null;
  }

  /**
   * Keeps `chains` informed of the replication chain's layout (its members and their order). The
   * layout is passed now, and again after each applied log entry, until `close` is called.
   */
  feed(chains: Chains, replica: Replica, proposer: Proposer): void {
    if (this.#isClosed) return;
    chains.follow({
      records: new Map([[FIRST_GROUP, { policy: POLICY, layout: this.layout, maker: null }]]),
      excludes: isCoordinator,
      index: replica.applied,
      save: (layouts, done) => {
        const command = encodeJson(layouts.get(FIRST_GROUP));
        proposer.propose({ key: '', command }, ATTEMPT_MS, done);
      },
    });
    replica.whenApplied(replica.applied + 1, () => this.feed(chains, replica, proposer));
  }

  close(): void {
    this.#isClosed = true;
  }
}
