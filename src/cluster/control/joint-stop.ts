/**
 * Orders the ends of nodes that are told to stop together. A holder needs a majority for the last
 * changes of its programs, so each node stays until the holders that are stopping too have ended
 * theirs. A node waits only after its own programs have ended, so no two wait for each other.
 * A holder that goes on first stores its unsynced changes, because the stop may end its majority.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { within } from '../../base/system/waiting.ts';
import type { Patience } from './peers.ts';

/** The dependencies of a `JointStop`. */
export interface JointStopParts {
  readonly scope: Scope;
  /** Returns the other nodes that have a tenure, or may begin one during this stop. */
  readonly holders: () => readonly NodeId[];
  /** Resolves with the `answer` of another node. A node of 0.7 refuses. */
  readonly ask: (holder: NodeId, patience: Patience) => Promise<Uint8Array>;
  /** Whether this node has mounted a volume with `fsync`. */
  readonly mayHaveUnsynced: () => boolean;
  /** Resolves when this node's volumes would lose nothing without `stopping`. Never rejects. */
  readonly drain: (stopping: NodeId) => Promise<void>;
}

/** How long a holder holds its answer. Its own signal may come that much later than the asker's. */
const HOLD_MS = 1000;

/** A holder that is silent for this long gets no further time. */
const ANSWER_MS = 4000;

/** This outlasts the default of `--stop-timeout`, and ends before systemd kills a witness. */
const WAIT_MS_MAX = 20_000;

const NEEDS_MAJORITY = 1;

/** One node's part. Call `onSignal`, end the node's programs, and then call `awaitHolders`. */
export class JointStop {
  readonly #parts: JointStopParts;
  readonly #signalled = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<void>();
  #programs: 'running' | 'ending' | 'ended' = 'running';

  constructor(parts: JointStopParts) {
    this.#parts = parts;
  }

  /** The node was told to stop, and its programs begin to end. */
  onSignal(): void {
    this.#programs = 'ending';
    this.#signalled.resolve();
  }

  /** Resolves when no other node needs this one for its last changes, or time is up. */
  async awaitHolders(): Promise<void> {
    const { holders, scope } = this.#parts;
    this.#programs = 'ended';
    this.#ended.resolve();
    using waiting = scope.child();
    const all = Promise.all(holders().map((holder) => this.#awaitHolder(holder, waiting)));
    await within(scope.clock, WAIT_MS_MAX, all);
  }

  /** Tells a stopping node whether this one still needs it. */
  async answer(stopping: NodeId): Promise<Uint8Array> {
    const { drain, mayHaveUnsynced, scope } = this.#parts;
    if (this.#programs === 'ending') await within(scope.clock, HOLD_MS, this.#ended.promise);
    else if (mayHaveUnsynced()) await within(scope.clock, HOLD_MS, this.#signalled.promise);
    if (this.#programs === 'ending') return Uint8Array.of(NEEDS_MAJORITY);
    const drained = drain(stopping).then(() => true);
    const isDrained = (await within(scope.clock, HOLD_MS, drained)) === true;
    return Uint8Array.of(isDrained ? 0 : NEEDS_MAJORITY);
  }

  async #awaitHolder(holder: NodeId, waiting: Scope): Promise<void> {
    const patience = { timeoutMs: ANSWER_MS, signal: waiting.signal };
    while (!waiting.isStopped) {
      const answer = await this.#parts.ask(holder, patience).catch(waiting.tolerate(isOperational));
      if (answer?.[0] !== NEEDS_MAJORITY) return;
    }
  }
}
