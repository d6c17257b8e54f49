import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../base/disk/free-space.ts';
import type { HostReport } from '../../base/pure/application-report.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { inVolumesOfApplication } from '../../cluster/catalog/holdings.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import type { ApplicationControl } from './control.ts';

/** Why a node leaves the application to one with more room. */
export const FULL_DISK = 'the disk of this node is full';

/** The other nodes are asked at most this often. */
const ASK_AGAIN_MS = 500;

/** Another node must have had room for this long, because nodes free space at different times. */
const ROOM_MS = 5000;

/**
 * Tells a node with a sick or full disk what the others do for the application. It asks them,
 * because its own catalog may stand still. A node whose disk is well asks nothing.
 */
export class Successors {
  readonly #parts: Parts;
  readonly #control: ApplicationControl;
  /** Null for a node that has no command, or has not answered. */
  readonly #reports = new Map<NodeId, HostReport | null>();
  readonly #asking = new Set<NodeId>();
  #askedAt = -Infinity;
  /** Since when this node is full while another could take over and has room. */
  #outdoneAt: number | null = null;

  constructor(parts: Parts, control: ApplicationControl) {
    this.#parts = parts;
    this.#control = control;
  }

  /** Whether this node's disk is sick, and another can run the application. */
  get canTakeOver(): boolean {
    return this.#current().some(canRun) && this.#isSick;
  }

  /** See `HostReport.hasRoom`. It is far more than a full node has, so no move is undone soon. */
  get hasRoom(): boolean {
    return this.#spaceBytes >= FREE_BYTES.history;
  }

  /** Whether this node's disk is too full for volumes, and another node can take them. */
  get haveMoreRoom(): boolean {
    const now = this.#parts.clock.now();
    const isOutdone = this.#current().some((one) => canRun(one) && one.hasRoom === true);
    this.#outdoneAt = isOutdone && this.#isFull ? (this.#outdoneAt ?? now) : null;
    return this.#outdoneAt !== null && now - this.#outdoneAt >= ROOM_MS;
  }

  /** Whether this node's disk is sick, and it has not found out that it is the last resort. */
  get comeFirst(): boolean {
    if (!this.#isSick) return false;
    return this.canTakeOver || this.#asking.values().some((id) => !this.#reports.has(id));
  }

  /** The other node that serves, if this node's disk is sick. */
  get serving(): NodeId | null {
    if (!this.#isSick) return null;
    return this.#current().find(({ state }) => state === 'serving')?.id ?? null;
  }

  get #isSick(): boolean {
    return this.#parts.node.opened.disks.problem !== null;
  }

  get #isFull(): boolean {
    const { catalog } = this.#parts.agent;
    if (catalog.volumes.size === 0 || this.#spaceBytes >= NEARLY_FULL_BYTES) return false;
    return inVolumesOfApplication(catalog).length > 0;
  }

  /** The free space at the last check. On a low disk, it includes what would give way. */
  get #spaceBytes(): number {
    const { history, opened } = this.#parts.node;
    const { freeBytes } = opened.space;
    return freeBytes < FREE_BYTES.history ? freeBytes + history.reclaimableBytes : freeBytes;
  }

  #current(): HostReport[] {
    const { clock, node } = this.#parts;
    if (!this.#isSick && !this.#isFull) {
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

function canRun({ obstacle, state }: HostReport): boolean {
  return obstacle === null && state !== 'failed';
}
