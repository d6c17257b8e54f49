/**
 * A node without join addresses that has just created a cluster may replace a lost member of
 * another. If a node of another cluster dials it, it dials back, and the refusal says whether it
 * does. Later it no longer asks: its clients may then depend on it, and the other cluster may be
 * one that was given up.
 */

import type { Clock } from '../../../base/pure/clock.ts';
import type { Address } from '../../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Hello } from '../../peer/transport.ts';

/** A cluster is new for this long. That allows for an election in the other, and some redials. */
const NEW_MS = 30_000;

/** How many nodes are dialled back. The answer of one is enough. */
const CALLERS_MAX = 8;

/** The nodes that a new cluster asks. It asks none until `onCreated` is called. */
export class NewCluster {
  readonly #clock: Clock;
  readonly #change: Alarm;
  readonly #callers = new Set<Address>();
  #createdAtMs: number | null = null;
  #takenOverAtMs = Infinity;

  /** `onChange` is called when `asked` has grown. */
  constructor(scope: Scope, onChange: () => void) {
    this.#clock = scope.clock;
    this.#change = scope.alarm(onChange);
  }

  get isNew(): boolean {
    return this.#createdAtMs !== null && this.#clock.now() - this.#createdAtMs < NEW_MS;
  }

  /** The addresses to dial. */
  get asked(): readonly Address[] {
    return this.isNew ? [...this.#callers] : [];
  }

  hasAsked(address: Address): boolean {
    return this.#callers.has(address);
  }

  /** Only the first call counts. */
  onCreated(): void {
    this.#createdAtMs ??= this.#clock.now();
  }

  /** A node that starts after its archive was taken over yields itself, so it is not asked. */
  onTakeover(): void {
    this.#takenOverAtMs = this.#clock.calendar();
  }

  onDialled({ peerAddress: from, process }: Hello): void {
    if (process !== undefined && process.startedAtMs > this.#takenOverAtMs) return;
    if (!this.isNew || this.#callers.has(from) || this.#callers.size >= CALLERS_MAX) return;
    this.#callers.add(from);
    // The transport is in the middle of a handshake.
    this.#change.reset(0);
  }
}
