/**
 * A member that starts at a new address has either moved, or is a clone. Before it opens any log,
 * it dials its former address, the other members and its join addresses, and only listens to their
 * handshakes. It refuses each connection itself, so no peer sees it as connected.
 *
 * This file decides when there has been enough time to object. `identity.ts` handles objections.
 */

import type { Address, ClusterId, NodeId } from '../../../base/pure/ids.ts';
import { type Logger, LogLimit } from '../../../base/pure/logger.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Hello, Transport } from '../../peer/transport.ts';
import { checking, FOREIGN, PENDING, STARTING, UNDECIDED } from './refusals.ts';

/** Time is counted in ticks, so that a stall of this process does not shorten a wait. */
const TICK_MS = 100;

/** The check takes this long if all members accept the node. */
const TICKS_MIN = 10;

/** It takes this long if some do not answer: a connection attempt that times out, and another. */
const TICKS_SILENT = 30;

/** All addresses are dialled anew this often, because a transport backs off after a refusal. */
const TICKS_REDIAL = 20;

const REMIND_MS = 10_000;

/** What `StartCheck` needs of its node. */
export interface StartCheckParts {
  readonly id: NodeId;
  readonly cluster: ClusterId | null;
  readonly scope: Scope;
  readonly logger: Logger;
  readonly transport: Transport;
  /** The recorded addresses of the other members. */
  readonly others: readonly Address[];
  /** Returns all addresses to dial. */
  readonly addresses: () => readonly Address[];
  /** Returns addresses of which one must lead to the node's cluster, or none. */
  readonly required: () => readonly Address[];
  readonly onPassed: () => void;
}

/** What the node at an address has said, and in which ticks it did so first and last. */
interface Answer {
  readonly kind: 'accepts' | 'undecided' | 'checks too';
  readonly first: number;
  readonly last: number;
}

/** The check of one start. Call `start`, and pass on the transport's events until it has passed. */
export class StartCheck {
  readonly #parts: StartCheckParts;
  readonly #answers = new Map<Address, Answer>();
  #tick = 0;
  readonly #scope: Scope;
  readonly #logLimit: LogLimit;

  constructor(parts: StartCheckParts) {
    this.#parts = parts;
    this.#scope = parts.scope.child();
    this.#logLimit = new LogLimit(parts.scope.clock, REMIND_MS);
  }

  start(): void {
    const { transport } = this.#parts;
    for (const { id } of transport.connected()) transport.disconnect(id, 'this node is starting');
    this.dial();
    this.#scope.every(TICK_MS, () => this.#onTick());
  }

  dial(): void {
    const { transport, addresses } = this.#parts;
    transport.connect(addresses().map((address) => ({ id: null, address })));
  }

  /** Returns the reason with which this node refuses a peer. */
  refusalOf({ cluster }: Hello): string {
    if (cluster === null) return STARTING;
    return cluster === this.#parts.cluster ? checking(this.#parts.id) : FOREIGN;
  }

  onRefused(address: Address, reason: string): void {
    const kind = this.#kindOf(reason);
    const before = this.#answers.get(address);
    const first = before?.kind === kind ? before.first : this.#tick;
    if (kind === null) this.#answers.delete(address);
    else this.#answers.set(address, { kind, first, last: this.#tick });
  }

  /** Ends the check, and lets the node go on. */
  pass(): void {
    this.#scope.stop();
    this.#parts.transport.connect([]);
    this.#parts.onPassed();
  }

  #kindOf(reason: string): Answer['kind'] | null {
    // The dialler is asked last, so this node's own refusal shows that the peer has accepted it.
    if (reason.endsWith(checking(this.#parts.id))) return 'accepts';
    if (reason === UNDECIDED) return 'undecided';
    return reason.startsWith(PENDING) && reason !== FOREIGN ? 'checks too' : null;
  }

  #onTick(): void {
    const { logger, transport, required } = this.#parts;
    this.#tick++;
    for (const [address, { last }] of this.#answers)
      if (this.#tick - last > TICKS_SILENT) this.#answers.delete(address);
    const isConfirmed = this.#isConfirmed();
    if (isConfirmed && this.#isUnopposed()) {
      this.pass();
      return;
    }
    if (!isConfirmed && this.#tick >= TICKS_SILENT && this.#logLimit.allows()) {
      logger.warn?.('This node has a new address, and waits for a member at its join addresses', {
        join: required(),
        advice:
          'If the node has moved, add the address of a running member to --join. ' +
          'If it is a clone, stop it and run quorlite recover --separate',
      });
    }
    if (this.#tick % TICKS_REDIAL === 0) {
      transport.connect([]);
      this.dial();
    }
  }

  /** Whether the join addresses lead to this node's cluster. */
  #isConfirmed(): boolean {
    const required = this.#parts.required();
    const leadsThere = (address: Address): boolean => {
      const answer = this.#answers.get(address);
      if (answer?.kind !== 'checks too') return answer?.kind === 'accepts';
      // That node counts only once it has had the time to find that it is a clone.
      return answer.last - answer.first >= TICKS_MIN;
    };
    return required.length === 0 || required.some(leadsThere);
  }

  #isUnopposed(): boolean {
    if (this.#answers.values().some(({ kind }) => kind === 'undecided')) return false;
    const accepts = (address: Address): boolean => this.#answers.get(address)?.kind === 'accepts';
    return this.#tick >= (this.#parts.others.every(accepts) ? TICKS_MIN : TICKS_SILENT);
  }
}
