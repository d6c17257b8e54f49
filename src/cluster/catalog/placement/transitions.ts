/** The changes of the catalog that place databases. Each checks its own conditions. */

import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Change } from '../ask.ts';
import type { PlacementAction } from './next-moves.ts';
import { firstPlacement, type Site, type Team } from './placement.ts';

/**
 * Runs `insert`, and puts its new database at `site`. Afterwards, `last_insert_rowid()` and
 * `changes()` are as `insert` has left them.
 */
export function placeNew({ guard, team, nodes }: Site, insert: Change): Change[] {
  const sql = `UPDATE databases SET team = ?, placement = ?
    WHERE id = last_insert_rowid() AND changes() = 1`;
  return [
    guard,
    found(team),
    insert,
    [sql, BigInt(team.id), JSON.stringify(firstPlacement(nodes))],
  ];
}

/** Returns the changes of a step. */
export function changesFor(action: PlacementAction): Change[] {
  switch (action.kind) {
    case 'disband': {
      const sql =
        'DELETE FROM teams WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM databases WHERE team = ?1)';
      return [[sql, BigInt(action.team)]];
    }
    case 'forget drain':
      return setDrain(action.node, false);
    case 'assign': {
      const { ids, from, team } = action;
      const sql = `UPDATE databases SET team = ?1
        WHERE id IN (SELECT value FROM json_each(?2)) AND team IS ?3
        AND EXISTS (SELECT 1 FROM teams WHERE id = ?1 AND nodes = ?4)`;
      const before = from === null ? null : BigInt(from);
      return [
        found(team),
        [sql, BigInt(team.id), JSON.stringify(ids), before, JSON.stringify(team.nodes)],
      ];
    }
    case 'place': {
      const { id, placed, placement } = action;
      const sql = `UPDATE databases SET placement = ?3, placed = ?2 + 1,
        team = iif(?3 IS NULL, NULL, team) WHERE id = ?1 AND placed = ?2`;
      return [[sql, BigInt(id), BigInt(placed), placement && JSON.stringify(placement)]];
    }
  }
}

/** Makes the teams do without a node, or lets them have it again. */
export function setDrain(node: Incarnation, isDrained: boolean): Change[] {
  if (isDrained) return [['INSERT OR IGNORE INTO drains VALUES (?)', node]];
  return [['DELETE FROM drains WHERE incarnation = ?', node]];
}

/** After `quorlite recover`, the databases `kept` are on `self`, and the others on no node. */
export function placeRecovered(self: Incarnation, kept: readonly number[]): Change[] {
  const sql = `UPDATE databases SET placed = placed + 1, team = NULL,
    placement = iif(id IN (SELECT value FROM json_each(?)), ?, ?) WHERE placement IS NOT NULL`;
  const placements = [[self], []].map((nodes) => JSON.stringify(firstPlacement(nodes)));
  return [
    [sql, JSON.stringify(kept), ...placements],
    ['DELETE FROM teams'],
    ['DELETE FROM drains'],
  ];
}

function found({ id, copies, nodes }: Team): Change {
  const sql = 'INSERT OR IGNORE INTO teams VALUES (?, ?, ?)';
  return [sql, BigInt(id), BigInt(copies), JSON.stringify(nodes)];
}
