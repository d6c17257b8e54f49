import { messageOf } from '../../base/pure/errors.ts';
import { hasJumps } from '../../base/pure/readings.ts';
import { isTransient } from '../../base/system/failures.ts';
import type { Change } from '../catalog/ask.ts';
import { type Parts, STEP_MS } from './parts.ts';

const TABLE: Change = [
  'CREATE TABLE IF NOT EXISTS clocks (incarnation TEXT PRIMARY KEY, readings TEXT NOT NULL) STRICT',
];

/** Keeps this node's readings in the catalog, once they have a jump that others must know. */
export function publishReadings({ node, agent, table, logger, scope }: Parts): void {
  const { clock } = node;
  let published = -1;
  let isBusy = false;
  clock.onTick = (): void => {
    const { revision, readings } = clock;
    if (isBusy || revision === published || !agent.isCurrent || agent.isStopped) return;
    if (!hasJumps(readings)) {
      published = revision;
      return;
    }
    isBusy = true;
    const row: Change = [
      'REPLACE INTO clocks VALUES (?, ?)',
      node.incarnation,
      JSON.stringify(readings),
    ];
    void table
      .change([TABLE, row], STEP_MS)
      .then(
        () => (published = revision),
        (error: unknown) => {
          scope.expect(error, isTransient);
          logger.debug?.('Cannot publish a jump of the time', { reason: messageOf(error) });
        },
      )
      .finally(() => (isBusy = false));
  };
}
