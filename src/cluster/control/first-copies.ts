import type { GroupId } from '../../base/pure/ids.ts';
import type { Catalog } from '../catalog/records.ts';
import type { Parts } from './parts.ts';

/**
 * Keeps a node from being ready until it has the databases that it has never had, of those that
 * exist at its start. One that no other node has either is not awaited. Never rejects.
 */
export async function awaitFirstCopies({ agent, node, scope }: Parts): Promise<void> {
  const { groups } = node.host;
  if (!agent.isCurrent) await agent.until(() => agent.isCurrent, scope.signal);
  if (agent.isStopped || node.isWitness) return;
  const isMissing = (id: GroupId): boolean =>
    isOnAllNodes(agent.catalog, id) && groups.isJoining(id);
  let missing = [...node.held.keys()].filter(isMissing);
  if (missing.length === 0) return;
  node.missingCopies = (): string | null => {
    missing = missing.filter(isMissing);
    if (missing.length === 0) return null;
    return `this node waits for its copy of ${missing.length} database(s)`;
  };
  groups.repairs.survey(() => {
    const elsewhere = new Set(groups.repairs.lagging(0));
    missing = missing.filter((id) => elsewhere.has(id));
  });
}

/** Whether a group is a database with a name, of which every node with data has a copy. */
export function isOnAllNodes({ databases }: Catalog, id: GroupId): boolean {
  const record = databases.get(id);
  if (record === undefined || record.name === null) return false;
  return record.placement === null && record.settings.protocol === 'raft';
}
