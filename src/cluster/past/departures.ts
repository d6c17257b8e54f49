import { messageOf } from '../../base/pure/errors.ts';
import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { Absence } from '../../replication/host/membership/absence.ts';
import type { Parts } from '../control/parts.ts';
import type { PastLink } from './messages.ts';

/** A leaving node that disconnects has this long to restart. Each new leader counts anew. */
const RESTART_MS = 15_000;

interface Departure {
  /** What the node has yet to hand over, or null. */
  remaining: string | null;
  isAsking: boolean;
}

/**
 * On the catalog's leader, delays a removal until the node has handed its past over. A connected
 * node is never given up, however long its answer takes.
 */
export class PastDepartures {
  readonly #parts: Parts & { readonly link: PastLink };
  readonly #departures = new Map<Incarnation, Departure>();
  /** The nodes that were down when their removal was requested here, and have not returned. */
  readonly #dead = new Set<Incarnation>();
  readonly #absence: Absence;

  constructor(parts: Parts & { readonly link: PastLink }) {
    const { node, clock } = parts;
    this.#parts = parts;
    this.#absence = new Absence(clock, (one) => one === node.incarnation || node.isConnected(one));
  }

  /** See `RemovalWatcher`. */
  onRemoving(incarnation: Incarnation): void {
    if (!this.#absence.isPresent(incarnation)) this.#dead.add(incarnation);
  }

  /** Forgets the nodes that have left or returned. */
  tick(): void {
    const members = new Set(this.#parts.node.members.map(({ incarnation }) => incarnation));
    for (const one of this.#departures.keys()) if (!members.has(one)) this.#departures.delete(one);
    for (const one of this.#dead)
      if (!members.has(one) || this.#absence.isPresent(one)) this.#dead.delete(one);
  }

  /** Whether the leaving node `id` has no past to give, or is dead. Poll it until it holds. */
  mayLeave(id: NodeId): boolean {
    const { node } = this.#parts;
    const incarnation = node.members.find((one) => one.id === id)?.incarnation;
    if (incarnation === undefined) return true;
    const departure = this.#departures.get(incarnation) ?? {
      remaining: 'its history',
      isAsking: false,
    };
    this.#departures.set(incarnation, departure);
    if (departure.remaining === null || this.#absence.of(incarnation) >= RESTART_MS) return true;
    if (!this.#absence.isPresent(incarnation)) return this.#dead.has(incarnation);
    if (!departure.isAsking) this.#parts.scope.spawn(this.#ask(id, departure));
    return false;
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
    departure.isAsking = true;
    try {
      departure.remaining = await this.#parts.link.ask<string | null>(id, { kind: 'leaving' });
    } catch (error) {
      this.#parts.scope.expect(error, isOperational);
      departure.remaining = `its history (${messageOf(error)})`;
    }
    departure.isAsking = false;
  }
}
