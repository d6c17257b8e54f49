import { holdingOf } from '../../../cluster/catalog/holdings.ts';
import { passVolume, type VolumeMode } from '../../../cluster/catalog/volume-tenures.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { checkVolume } from '../../tables/databases.ts';
import type { VolumeParts } from '../../tables/group.ts';
import { prepareCatalog, refusal } from './refusals.ts';

/** What passing a volume needs. */
export type PassingParts = VolumeParts & {
  /** Whether a volume has all its first files. */
  readonly isMovedIn: (volume: string) => Promise<boolean>;
};

/**
 * Passes a volume between `quorlite run` and attaching. The application must not run in either
 * case, because none of its nodes could take over until their options have changed.
 *
 * @throws {QuorliteError} `invalid-request` if the volume or the application is in use
 */
export async function pass(parts: PassingParts, volume: string, mode: VolumeMode): Promise<void> {
  const { agent, logger, table } = parts;
  const attempt = `change the mode of the volume ${volume}`;
  for (;;) {
    await prepareCatalog(parts);
    checkVolume(agent, volume);
    const { active, orders } = agent.catalog;
    const { isAttached, node, subject } = holdingOf(agent.catalog, volume);
    if (isAttached === (mode === 'attach')) return;
    if (subject === volume && node !== null)
      throw refusal(attempt, `it is in use on node ${node}. Unmount it there`);
    if (active.node !== null && !orders.isStopped)
      throw refusal(attempt, `the application runs on node ${active.node}. Run: quorlite app stop`);
    if (!(await parts.isMovedIn(volume))) throw refusal(attempt, 'its creation has not finished');
    const { rows } = await table.change(passVolume(volume, mode), STEP_MS);
    if (rows.length > 0) break;
  }
  logger.info?.('Changed the mode of a volume', { volume, mode });
  await agent.tryCatchUp(STEP_MS);
}
