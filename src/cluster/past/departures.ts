import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Parts } from '../control/parts.ts';
import { exchangesPast } from './keepers.ts';
import type { PastLink } from './messages.ts';

/** A leaving node counts as dead if its first answer takes this long. */
const FIRST_ANSWER_MS = 5000;

/** The same for later answers. A node that was handing its past over may be restarting. */
const NEXT_ANSWER_MS = 15_000;

interface Departure {
  /** What the node has yet to hand over, or null. */
  remaining: string | null;
  /** When the removal stops waiting for an answer. */
  deadline: number;
  polledAt: number;
  isAsking: boolean;
}

/** On the catalog's leader, delays a removal until the node has handed its past over. */
export class PastDepartures {
  readonly #parts: Parts & { readonly link: PastLink };
  readonly #departures = new Map<Incarnation, Departure>();

  constructor(parts: Parts & { readonly link: PastLink }) {
    this.#parts = parts;
  }

  /** Whether the leaving node `id` has no past to give, or is dead. Poll it until it holds. */
  mayLeave(id: NodeId): boolean {
    const { node, agent, clock } = this.#parts;
    const member = node.members.find((one) => one.id === id);
    if (member === undefined || !exchangesPast(agent.catalog)) return true;
    const now = clock.now();
    // These have left, or another leader has watched them since.
    for (const [incarnation, { polledAt }] of this.#departures)
      if (now > polledAt + FIRST_ANSWER_MS) this.#departures.delete(incarnation);
    const isPresent = id === node.id || node.isConnected(member.incarnation);
    const departure = this.#departures.get(member.incarnation) ?? {
      remaining: 'its past',
      deadline: isPresent ? now + FIRST_ANSWER_MS : now,
      polledAt: now,
      isAsking: false,
    };
    this.#departures.set(member.incarnation, departure);
    departure.polledAt = now;
    if (departure.remaining === null) return true;
    if (isPresent && !departure.isAsking) void this.#ask(id, departure);
    return now >= departure.deadline;
  }

  /** Says what the removal of `id` waits for, or returns null if that is not its past. */
  whyNeeded(id: NodeId): string | null {
    const member = this.#parts.node.members.find((one) => one.id === id);
    const remaining = (member && this.#departures.get(member.incarnation))?.remaining ?? null;
    if (remaining === null) return null;
    const remedy = 'If the other voters are a majority, you can stop it to remove it without that';
    return `It has yet to hand over ${remaining}. ${remedy}`;
  }

  async #ask(id: NodeId, departure: Departure): Promise<void> {
    const { link, clock, logger } = this.#parts;
    departure.isAsking = true;
    try {
      departure.remaining = await link.ask<string | null>(id, { kind: 'leaving' });
      departure.deadline = clock.now() + NEXT_ANSWER_MS;
    } catch {
      logger.info?.('A leaving node does not say whether it has handed its past over', {
        node: id,
      });
    }
    departure.isAsking = false;
  }
}
