import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { DEFAULT_POLICY } from '../../../base/pure/chain-policy.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { sleep } from '../../../base/system/waiting.ts';
import { idsOf, type Layout } from '../../../replication/chain/layout.ts';
import type { Chains } from '../../../replication/host/chains/chains.ts';
import { FIRST_GROUP } from '../../../replication/host/node-ports.ts';
import type { Replica } from '../../../replication/replica/replica.ts';
import type { Proposer } from '../../../replication/standalone/proposer.ts';
import type { StateMachine } from '../../../replication/standalone/state-machine.ts';
import { decodeJson, encodeJson } from '../formats.ts';
import { ATTEMPT_MS } from './protocol.ts';

/** The replication chain's settings. As in go-craq, it accepts writes even with one node left. */
const POLICY = { ...DEFAULT_POLICY, minimum: 1 };

/** Delay before a node asks again for its position. */
const ASK_AGAIN_MS = 100;

/** A node's request for a position in the chain, where 1 is the head. */
export interface Wish {
  readonly id: NodeId;
  readonly position: number;
  /** Tells the request from those of the node's earlier runs. */
  readonly token: string;
}

/** A layout, with the wishes of nodes that have not reached their positions yet. */
type Stored = Layout & { readonly wishes?: readonly Wish[] };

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
  layout: Stored | null = null;
  /** This node's wish, until the catalog has it. */
  #wish: Wish | null = null;
  #isClosed = false;

  apply(command: Uint8Array): Uint8Array {
    const next = decodeJson(command) as Stored;
    if (next.revision !== (this.layout?.revision ?? 0) + 1) return NO_BYTES;
    this.layout = next;
    if (next.wishes?.some(({ token }) => token === this.#wish?.token) === true) this.#wish = null;
    return NO_BYTES;
  }

  snapshot(): Uint8Array {
    return encodeJson(this.layout);
  }

  restore(snapshot: Uint8Array): void {
    this.layout = decodeJson(snapshot) as Stored | null;
  }

  /**
   * Keeps `chains` informed of the replication chain's layout (its members and their order). The
   * layout is passed now, and again after each applied log entry, until `close` is called.
   */
  feed(chains: Chains, replica: Replica, proposer: Proposer): void {
    if (this.#isClosed) return;
    const nodes = replica.core.config.members.filter((one) => !isCoordinator(one));
    const ids = nodes.map(({ id }) => id);
    const policy = { ...POLICY, order: orderOf(this.layout, ids) };
    chains.follow({
      records: new Map([[FIRST_GROUP, { policy, layout: this.layout, maker: null }]]),
      excludes: isCoordinator,
      index: replica.applied,
      save: (layouts, done) => {
        const command = encodeJson(withOpenWishes(layouts.get(FIRST_GROUP), ids));
        proposer.propose({ key: '', command }, ATTEMPT_MS, done);
      },
    });
    replica.whenApplied(replica.applied + 1, () => this.feed(chains, replica, proposer));
  }

  /** Asks for this node's position, again and again until the catalog has the request. */
  async ask(wish: Wish, proposer: Proposer, clock: Clock): Promise<void> {
    for (this.#wish = wish; this.#wish !== null;) {
      if (this.layout !== null) {
        const { revision, wishes = [] } = this.layout;
        const others = wishes.filter(({ id }) => id !== wish.id);
        const next = { ...this.layout, revision: revision + 1, wishes: [...others, wish] };
        await new Promise((done) => {
          proposer.propose({ key: '', command: encodeJson(next) }, ATTEMPT_MS, done);
        });
      }
      await sleep(clock, ASK_AGAIN_MS);
    }
  }

  /** Ends `ask`, because the node is stopping. */
  withdraw(): void {
    this.#wish = null;
  }

  close(): void {
    this.#isClosed = true;
  }
}

/** Returns the order that fulfils the wishes. Without any it is empty, which keeps all in place. */
function orderOf(layout: Stored | null, nodes: readonly NodeId[]): NodeId[] {
  const { order: members = [], wishes = [] } = layout ?? {};
  if (wishes.length === 0) return [];
  const isFree = (id: NodeId): boolean => !wishes.some((wish) => wish.id === id);
  const order = [...new Set([...idsOf(members), ...nodes])].filter(isFree);
  for (const { id, position } of wishes.toSorted((a, b) => a.position - b.position))
    order.splice(position - 1, 0, id);
  return order;
}

/** Drops the wishes of removed nodes, and of those that are as near their position as can be. */
function withOpenWishes(layout: Stored | undefined, nodes: readonly NodeId[]): unknown {
  if (layout?.wishes === undefined) return layout;
  const members = idsOf(layout.order);
  const wanted = orderOf(layout, nodes).filter((id) => members.includes(id));
  const isOpen = ({ id }: Wish): boolean =>
    nodes.includes(id) && (!members.includes(id) || members.indexOf(id) !== wanted.indexOf(id));
  return { ...layout, wishes: layout.wishes.filter(isOpen) };
}
