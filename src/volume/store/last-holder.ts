/**
 * The metadata's table `last_holder` names the node that has mounted a volume last, and the group
 * that had the metadata then. A restore gives the metadata another group. Release 0.5 ignores
 * the table.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import type { VolumeGroup } from '../tables/group.ts';

const TABLE =
  'CREATE TABLE IF NOT EXISTS last_holder (node TEXT NOT NULL, folder INTEGER NOT NULL) STRICT';

/**
 * Makes a node the last holder. Returns whether the volume is known to have had another holder,
 * or to have been restored, since that node's last mount.
 */
export async function becomeLastHolder(metadata: VolumeGroup, node: NodeId): Promise<boolean> {
  const tables = await metadata.select("SELECT 1 FROM sqlite_schema WHERE name = 'last_holder'");
  const [last] = tables.length === 0 ? [] : await metadata.select('SELECT * FROM last_holder');
  if (last?.['node'] === node && last['folder'] === metadata.id) return false;
  await metadata.change([
    [TABLE],
    ['DELETE FROM last_holder'],
    ['INSERT INTO last_holder VALUES (?, ?)', node, BigInt(metadata.id)],
  ]);
  return last !== undefined;
}
