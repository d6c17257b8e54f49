/**
 * Gets the next tenure for this node. A tenure begins only under the orders and the required
 * version that its node has seen, so a node with an outdated catalog starts nothing against them.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { sleep, within } from '../../base/system/waiting.ts';
import { admit, claim } from '../../cluster/catalog/application-transitions.ts';
import { fencedBy } from '../../cluster/catalog/holdings.ts';
import type { ApplicationOrders, Catalog } from '../../cluster/catalog/records.ts';
import { APPLICATION } from '../../cluster/catalog/tenures.ts';
import { isOnAllNodes } from '../../cluster/control/first-copies.ts';
import type { HeldTenure } from '../../cluster/control/held-tenure.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { Tenure } from '../../cluster/control/tenure.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import { type Installation, obstacleOf } from './installation.ts';
import { FULL_DISK, type Successors } from './successors.ts';

/** When a node may begin a tenure. */
export interface CandidacyOptions {
  /**
   * Rejects, with the reason, while this node should leave the next tenure to others. `hosts` are
   * the members that could run an instance.
   */
  readonly check?: (hosts: readonly NodeId[]) => Promise<void>;
  /** Whether every node runs an instance, and not only one. */
  readonly runsEverywhere: boolean;
}

/** A tenure that this node has begun, for one version of the application. */
export interface ClaimedTenure {
  readonly tenure: Tenure;
  readonly orders: ApplicationOrders;
  readonly version: string | null;
}

type CandidacyParts = ClusterParts & {
  readonly held: HeldTenure;
  readonly installation: Installation;
  readonly successors: Successors;
};

/** A standby that lacks data lets the others go first for this long. */
const LAGGING_MS = 2000;

/** The target of a move has this long to begin the next tenure. Then any node may. */
const TARGET_MS = 10_000;

/** Decides when this node claims the application, and when it lets others go first. */
export class Candidacy {
  readonly #parts: CandidacyParts;
  readonly #options: CandidacyOptions;
  /** The revision of the latest order whose target has let its time pass. */
  #missedRevision = 0;

  constructor(parts: CandidacyParts, options: CandidacyOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** The members that could run an instance. */
  get hosts(): NodeId[] {
    return this.#parts.node.members.filter(({ role }) => role !== 'witness').map(({ id }) => id);
  }

  /** Returns null to be called again. Rejects with the reason while this node must wait. */
  async tryToBegin(signal: AbortSignal): Promise<ClaimedTenure | null> {
    const { agent, clock, held, node, operations } = this.#parts;
    if (!agent.isCurrent) await agent.catchUp(STEP_MS);
    await operations.upgrade();
    if (this.#options.runsEverywhere) return await this.#beginBesideOthers();
    const isFree = ({ active }: Catalog): boolean => (active.node ?? node.id) === node.id;
    if (!isFree(agent.catalog)) held.withdraw();
    if (!(await agent.until(isFree, STEP_MS, signal))) return null;
    const { orders } = agent.catalog;
    if ((orders.target ?? node.id) !== node.id && orders.revision !== this.#missedRevision) {
      await this.#yieldToTarget(orders);
      return null;
    }
    const version = await this.#qualify(orders).catch(async (error: unknown) => {
      await held.resign();
      throw error;
    });
    if (this.#lacksData()) await sleep(clock, LAGGING_MS, signal);
    signal.throwIfAborted();
    const change = claim(agent.catalog.active.term, node.id, { orders, version });
    const tenure = await held.claim(change);
    if (tenure !== null) return { tenure, orders, version };
    await agent.catchUp(STEP_MS);
    return null;
  }

  async #beginBesideOthers(): Promise<ClaimedTenure | null> {
    const { agent, table } = this.#parts;
    await agent.catchUp(STEP_MS);
    const { orders } = agent.catalog;
    const version = await this.#qualify(orders);
    const claimed = { tenure: new Tenure(this.#parts, 0), orders, version };
    // Only a new version is written, so that an instance can start on a full disk.
    if (version === orders.version) return claimed;
    const { rows } = await table.change(admit(claimed), STEP_MS);
    return rows.length > 0 ? claimed : null;
  }

  async #yieldToTarget({ revision }: ApplicationOrders): Promise<void> {
    await this.#parts.held.resign();
    const isDecided = ({ orders }: Catalog): boolean =>
      orders.revision !== revision || orders.target === null;
    const limitMs = extendedMs(TARGET_MS, this.#parts.node);
    if (!(await this.#parts.agent.until(isDecided, limitMs))) this.#missedRevision = revision;
  }

  /** Returns the version that this node would start. Rejects if it may not under `orders`. */
  async #qualify(orders: ApplicationOrders): Promise<string | null> {
    await this.#parts.node.writeBarrier.pass(STEP_MS);
    await this.#checkData();
    const { clock, installation, node } = this.#parts;
    // Other nodes get their turn after this limit. The next attempt joins the same inspection.
    const installed = await within(clock, extendedMs(STEP_MS, node), installation.inspect());
    if (installed === undefined) throw new Error('its files and ports are still being inspected');
    const obstacle = obstacleOf(installed, orders.version);
    if (obstacle !== null) throw new Error(obstacle.message);
    if (!this.#options.runsEverywhere) await this.#options.check?.(this.hosts);
    return installed.version;
  }

  /** Rejects while this node's disk is sick or full, or its copies are on their way. */
  async #checkData(): Promise<void> {
    const { agent, clock, node, successors } = this.#parts;
    const { problem } = node;
    if (problem !== null && (successors.comeFirst || node.missingCopies() !== null))
      throw new Error(problem);
    if (successors.haveMoreRoom) throw new Error(FULL_DISK);
    if (!this.#options.runsEverywhere) return;
    // An instance beside others reads linearizably, which fails while its node is far behind.
    const lacking = await node.lacking(
      (id) => isOnAllNodes(agent.catalog, id),
      clock.now() + STEP_MS,
    );
    if (lacking > 0) throw new Error(`this node lacks a current copy of ${lacking} database(s)`);
  }

  #lacksData(): boolean {
    const { agent, node } = this.#parts;
    return fencedBy(agent.catalog, APPLICATION).some(
      ({ id }) => node.awake.get(id)?.inside?.readiness().store === false,
    );
  }
}
