/**
 * Keeps the orderly stop of another node from stranding the backlog of a volume with `fsync`.
 *
 * No node can tell whether its stop ends a majority, because others may stop at the same time. So
 * each stop makes the volumes strict, until a majority has answered without the stopped node.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { VolumeStore } from '../store/store.ts';
import type { VolumeParts } from '../tables/group.ts';

/** Where `Departures` finds the volumes. */
export interface DepartureSources {
  readonly stores: ReadonlyMap<string, VolumeStore>;
  /** Resolves when a majority of a volume's nodes has answered. */
  readonly reachMajority: (volume: string) => Promise<unknown>;
}

/** A stop takes less. A node that is still connected then has started again unnoticed. */
const STOP_MS_MAX = 120_000;

/** How often the connection is checked. The transport reports no event for its end. */
const CHECK_MS = 100;

const BACKOFF = { pauseMs: 100, pauseMsMax: 1000 };

/** The stops of other nodes, as they concern the volumes of this one. */
export class Departures {
  readonly #parts: Pick<VolumeParts, 'agent' | 'node'>;
  readonly #scope: Scope;
  readonly #sources: DepartureSources;
  /** The calls of `drain` after which no majority has answered without their node. */
  #pending = 0;

  constructor(parts: Pick<VolumeParts, 'agent' | 'node' | 'scope'>, sources: DepartureSources) {
    this.#parts = parts;
    this.#scope = parts.scope;
    this.#sources = sources;
  }

  /** Resolves when each volume with `fsync` is strict and has stored its backlog, or has ended. */
  async drain(stopping: NodeId): Promise<void> {
    this.#pending++;
    this.apply();
    this.#scope.spawn(this.#follow(stopping));
    await Promise.allSettled(
      this.#withFsync.map((store) => store.flushMappings().then(() => store.durable())),
    );
  }

  /** Tells all stores whether a node is stopping. Call it for each new store too. */
  apply(): void {
    for (const store of this.#sources.stores.values()) store.waits.suspend(this.#pending > 0);
  }

  get #withFsync(): VolumeStore[] {
    return [...this.#sources.stores.values()].filter(({ waits }) => waits.rule === 'fsync');
  }

  async #follow(stopping: NodeId): Promise<void> {
    const scope = this.#scope;
    const deadline = scope.clock.now() + STOP_MS_MAX;
    while (!scope.isStopped && this.#isConnected(stopping) && scope.clock.now() < deadline)
      await scope.sleep(CHECK_MS);
    await scope.insist(BACKOFF, isOperational, () => this.#reachMajorities());
    this.#pending--;
    this.apply();
  }

  #isConnected(stopping: NodeId): boolean {
    const { node } = this.#parts;
    return node.members.some(
      ({ id, incarnation }) => id === stopping && node.isConnected(incarnation),
    );
  }

  async #reachMajorities(): Promise<void> {
    await this.#parts.agent.catchUp(STEP_MS);
    for (const { name } of this.#withFsync) await this.#sources.reachMajority(name);
  }
}
