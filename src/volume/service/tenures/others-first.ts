import { holdingOf } from '../../../cluster/catalog/holdings.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { TURN_MS, TURN_WAIT_MS_MAX } from './start-turns.ts';

/** Free volumes that another node should take. */
export interface OfferedVolumes {
  readonly volumes: readonly string[];
  /** How long a node with nothing else to do may need for its claim. */
  readonly patienceMs: number;
  readonly signal: AbortSignal;
}

/**
 * Resolves when other nodes have the volumes, or have had the time to claim them. That time goes on
 * while they claim other volumes, because their request may be waiting for its turn.
 */
export async function awaitOtherClaims(
  { agent, clock, node }: Parts,
  { volumes, patienceMs, signal }: OfferedVolumes,
): Promise<void> {
  const deadline = clock.now() + TURN_WAIT_MS_MAX + patienceMs;
  const isOther = (holder: string | null): boolean => holder !== null && holder !== node.id;
  const haveMoved = (catalog: Catalog): boolean =>
    volumes.every((volume) => isOther(holdingOf(catalog, volume).node));
  for (let waitMs = patienceMs; clock.now() < deadline; waitMs = patienceMs + TURN_MS) {
    const { newestTenure } = agent.catalog;
    if (await agent.until(haveMoved, waitMs, signal)) return;
    const tenures = agent.catalog.volumeTenures.values();
    if (!tenures.some((one) => one.term > newestTenure && isOther(one.node))) return;
  }
}
