import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational, isTransient } from '../../base/system/failures.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { vacate } from '../catalog/application-transitions.ts';
import type { Catalog } from '../catalog/records.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers } from '../control/peers.ts';

/** A node holds its answer for this long, so that a broken connection is noticed at once. */
const HOLD_MS = 250;

/** The time for a broken connection to be made again. */
const RECONNECT_MS = 60;

/** A node may be silent for this many election timeouts. A new copy costs more than a leader. */
const SILENCE = 2;

/**
 * While this node leads the catalog, asks the node of the active copy again and again whether it
 * runs that copy. If it does not say so, the term is vacated, and a standby can begin the next.
 */
export class Watch {
  /** The newest term that this node has claimed or is claiming, or null if it has given that up. */
  term: number | null = null;
  readonly #parts: Parts;
  readonly #peers: Peers<number>;
  /** Until then, this node may not have connected to all others. */
  readonly #connectedAt: number;

  constructor(parts: Parts) {
    const { node, clock } = parts;
    this.#parts = parts;
    this.#connectedAt = clock.now() + SILENCE * node.electionTimeoutMs;
    this.#peers = new Peers(node, TOPIC.activeCopy, async (term) =>
      Uint8Array.of(Number(await this.#runs(term))),
    );
  }

  /** Resolves when the node has stopped. Never rejects. */
  async run(): Promise<void> {
    const { agent, node, table, scope, logger } = this.#parts;
    const isDue = ({ active }: Catalog): boolean => node.isLeader && active.node !== null;
    while (!scope.isStopped) {
      if (!(await agent.until(isDue, scope.signal))) continue;
      const { term, node: holder } = agent.catalog.active;
      if (holder === null || (await this.#isAlive(holder, term)) || !node.isLeader) continue;
      try {
        await table.change(vacate(term), STEP_MS);
        await agent.catchUp(STEP_MS);
      } catch (error) {
        scope.expect(error, isTransient);
        logger.info?.('Cannot give the application to another node', { reason: messageOf(error) });
        await scope.sleep(HOLD_MS);
      }
    }
  }

  async #isAlive(holder: NodeId, term: number): Promise<boolean> {
    const { node, clock, scope } = this.#parts;
    if (holder === node.id) return await this.#runs(term);
    const timeoutMs = HOLD_MS + SILENCE * node.electionTimeoutMs;
    const askedAt = clock.now();
    for (let isFirst = true; ; isFirst = false) {
      const answer = await this.#peers
        .ask(holder, term, { timeoutMs })
        .catch(scope.tolerate(isOperational));
      if (answer !== null) return answer[0] === 1;
      const isSilent = clock.now() >= askedAt + timeoutMs;
      if (isSilent || (!isFirst && clock.now() >= this.#connectedAt)) return false;
      await scope.sleep(RECONNECT_MS);
      if (scope.isStopped) return true;
    }
  }

  async #runs(term: number): Promise<boolean> {
    if (this.term === null || this.term < term) return false;
    await this.#parts.scope.sleep(HOLD_MS);
    return true;
  }
}
