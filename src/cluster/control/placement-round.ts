import { must } from '../../base/pure/assert.ts';
import { checkPlacement, unlessOutdated } from '../catalog/placement/check.ts';
import { Landscape } from '../catalog/placement/landscape.ts';
import { placementActions } from '../catalog/placement/next-moves.ts';
import { changesFor } from '../catalog/placement/transitions.ts';
import type { NodeWatch } from './node-watch.ts';
import { type Parts, STEP_MS } from './parts.ts';
import { addPlacement } from './placement-schema.ts';

/**
 * Measures the nodes, and writes the steps of placement that are due then, in one transaction. One
 * round runs at a time, so no two moves count on the same free space.
 */
export async function runPlacementRound(parts: Parts, watch: NodeWatch): Promise<void> {
  const { agent, node, table } = parts;
  await addPlacement(parts);
  await watch.refresh(0);
  const landscape = new Landscape(agent.catalog, watch.presence);
  const { catalog, presence } = landscape;
  const actions = node.isLeader ? placementActions(catalog, presence) : [];
  if (actions.length === 0) return;
  const placed = actions.flatMap((action) => {
    if (action.kind !== 'place' || action.placement === null) return [];
    const record = must(catalog.databases.get(action.id), () => `No database ${action.id}`);
    return [{ record, placement: action.placement }];
  });
  const proposals = placed.flatMap(({ record, placement: { goal } }) => {
    const need = landscape.needOf(record);
    // A database whose nodes have all left has no copy to lose.
    const isNew = goal !== record.placement?.goal && need.holders.length > 0;
    return goal !== null && isNew ? [{ need, nodes: goal }] : [];
  });
  const guard = checkPlacement(landscape, 'Cannot move a database', proposals);
  await table.change([guard, ...actions.flatMap(changesFor)], STEP_MS).catch(unlessOutdated);
}
