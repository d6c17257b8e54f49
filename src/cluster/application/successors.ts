import type { HostReport } from '../../base/pure/application-report.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Parts } from '../control/parts.ts';
import type { ApplicationControl } from './control.ts';

/** The other nodes are asked at most this often. */
const ASK_AGAIN_MS = 500;

/**
 * Tells a node with a sick disk what the others do for the application. It asks them, because its
 * own catalog may stand still. A node whose disk is well asks nothing.
 */
export class Successors {
  readonly #parts: Parts;
  readonly #control: ApplicationControl;
  /** Null for a node that has no command, or has not answered. */
  readonly #reports = new Map<NodeId, HostReport | null>();
  readonly #asking = new Set<NodeId>();
  #askedAt = -Infinity;

  constructor(parts: Parts, control: ApplicationControl) {
    this.#parts = parts;
    this.#control = control;
  }

  /** Whether this node's disk is sick, and another can run the application. */
  get canTakeOver(): boolean {
    return this.#current().some(({ obstacle, state }) => obstacle === null && state !== 'failed');
  }

  /** Whether this node's disk is sick, and it has not found out that it is the last resort. */
  get comeFirst(): boolean {
    if (this.#parts.node.opened.disks.problem === null) return false;
    return this.canTakeOver || this.#asking.values().some((id) => !this.#reports.has(id));
  }

  /** The other node that serves, if this node's disk is sick. */
  get serving(): NodeId | null {
    return this.#current().find(({ state }) => state === 'serving')?.id ?? null;
  }

  #current(): HostReport[] {
    const { clock, node } = this.#parts;
    if (node.opened.disks.problem === null) {
      this.#reports.clear();
      return [];
    }
    if (clock.now() - this.#askedAt >= ASK_AGAIN_MS) {
      this.#askedAt = clock.now();
      for (const { id } of node.members)
        if (id !== node.id && !this.#asking.has(id)) this.#parts.scope.spawn(this.#ask(id));
    }
    return node.members.flatMap(({ id }) => this.#reports.get(id) ?? []);
  }

  async #ask(id: NodeId): Promise<void> {
    this.#asking.add(id);
    const report = await this.#control
      .reportOf(id)
      .catch(this.#parts.scope.tolerate(isOperational));
    this.#reports.set(id, report);
    this.#asking.delete(id);
  }
}
