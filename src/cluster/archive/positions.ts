/** What this node can tell about the runs of a group without waking it. */

import { finished } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import { stateOf } from '../../database/state/metadata.ts';
import type { Position } from '../../database/state/runs.ts';
import { readStateFile } from '../../sqlite/pages/state-increments.ts';
import { readEnd } from '../catalog/log-ends.ts';
import type { Parts } from '../control/parts.ts';

/**
 * Returns a committed state of a group, or null. The group may have gone on from there, unless it
 * has ended.
 */
export async function knownPositionOf(parts: Parts, group: GroupId): Promise<Position | null> {
  const { node, agent, table } = parts;
  if (!agent.catalog.databases.has(group)) return await readEnd(table, group);
  const last = node.machines.get(group)?.recorder?.last;
  if (last !== undefined) return last;
  return await savedPositionOf(parts, group).catch(nullIf(isOperational));
}

async function savedPositionOf({ node }: Parts, group: GroupId): Promise<Position | null> {
  const { disk, clock, storage } = node.opened;
  const path = `${storage.directory.databaseLocation(group)}/main.state`;
  if (!node.held.has(group) || !disk.exists(path)) return null;
  const file = disk.open(path, 'existing');
  try {
    return stateOf((await finished(readStateFile(file, clock))).mark).start;
  } finally {
    file.close();
  }
}
