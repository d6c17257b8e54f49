/**
 * Keeps a false verdict from repeating itself. A verdict makes an orchestrator stop and start all
 * applications of a node, and on a starved machine that load causes the next silence.
 *
 * - A node gets a *reprieve* if it was silent for too long, and its process has outlived that.
 * - With a reprieve it may be silent for longer. Each silence that needs this renews the reprieve.
 * - The roll call tells all nodes, because the starved machine may be the catalog's leader.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import type { Parts } from './parts.ts';

/** The remaining milliseconds of each reprieve. */
export type ReprieveList = readonly (readonly [node: NodeId, remainingMs: number])[];

/** How long a reprieve lasts after a silence. All applications should have started by then. */
export const REPRIEVE_MS = 300_000;

const RETURNED =
  'A node was silent for too long without having stopped, so it now gets more time to answer. ' +
  'If this repeats, check its processors and its network, or raise --election-timeout';

/** The reprieves that this node knows of. */
export class Reprieves {
  readonly #parts: Pick<Parts, 'clock' | 'logger'>;
  /** The latest silence of each node that has not been heard since. */
  readonly #overdue = new Map<NodeId, { readonly sinceMs: number; readonly atMs: number }>();
  readonly #until = new Map<NodeId, number>();

  constructor(parts: Pick<Parts, 'clock' | 'logger'>) {
    this.#parts = parts;
  }

  has(id: NodeId): boolean {
    return this.#parts.clock.now() < (this.#until.get(id) ?? -Infinity);
  }

  list(): ReprieveList {
    const now = this.#parts.clock.now();
    for (const id of this.#until.keys()) if (!this.has(id)) this.#until.delete(id);
    return [...this.#until].map(([id, until]) => [id, Math.floor(until - now)]);
  }

  /** Adds what another node knows. */
  adopt(list: ReprieveList): void {
    const now = this.#parts.clock.now();
    for (const [id, remainingMs] of list) this.#extend(id, now + remainingMs);
  }

  /** Notes that a node counts as down by the usual rule. It was asked at `sinceMs`. */
  onOverdue(id: NodeId, sinceMs: number): void {
    const first = this.#overdue.get(id)?.sinceMs ?? sinceMs;
    this.#overdue.set(id, { sinceMs: first, atMs: this.#parts.clock.now() });
  }

  /** Call it while another node leads. A leader that was cut off has found all others silent. */
  forgetSilences(): void {
    this.#overdue.clear();
  }

  /** Notes a message of a process that has run for `uptimeMs`. */
  onHeard(id: NodeId, uptimeMs: number): void {
    const { clock, logger } = this.#parts;
    const overdue = this.#overdue.get(id);
    this.#overdue.delete(id);
    if (overdue === undefined || clock.now() - uptimeMs > overdue.sinceMs) return;
    const hadReprieve = this.has(id);
    this.#extend(id, overdue.atMs + REPRIEVE_MS);
    if (!hadReprieve && this.has(id)) logger.warn?.(RETURNED, { peer: id });
  }

  #extend(id: NodeId, until: number): void {
    this.#until.set(id, Math.max(until, this.#until.get(id) ?? until));
  }
}
