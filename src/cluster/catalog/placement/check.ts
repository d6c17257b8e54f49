/**
 * The one check of every placement: a database never gets fewer copies than it has and may have,
 * and never a node without room. The transaction that writes the placement also confirms that the
 * teams, drains and departures are still those that the check saw.
 */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { hasCode, messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { Incarnation } from '../../../base/pure/ids.ts';
import type { Change } from '../ask.ts';
import type { Changed } from '../table.ts';
import type { Landscape, Need } from './landscape.ts';
import { idsIn } from './placement.ts';

/** Only a trigger can raise an error, so the guard ends its transaction with an invalid row. */
const GUARD = `INSERT INTO teams(copies, nodes) SELECT NULL, '' WHERE
  (SELECT json_group_array(json_array(id, copies, json(nodes)) ORDER BY id) FROM teams) <> ?1 OR
  (SELECT json_group_array(incarnation ORDER BY incarnation) FROM drains) <> ?2 OR
  EXISTS (SELECT 1 FROM departures WHERE incarnation IN (SELECT value FROM json_each(?3)))`;
const GUARD_FAILURE = 'NOT NULL constraint failed: teams.copies';

/** The nodes that a database is about to get. */
export interface ProposedNodes {
  readonly need: Need;
  readonly nodes: readonly Incarnation[];
}

/**
 * Checks proposals, and returns the statement that must precede them in their transaction.
 *
 * @throws {QuorliteError} `unavailable` or `disk-full`, with a message that begins with `attempt`
 */
export function checkPlacement(
  landscape: Landscape,
  attempt: string,
  proposals: readonly ProposedNodes[],
): Change {
  const { catalog, suited } = landscape;
  for (const { need, nodes } of proposals) {
    const had = need.holders.length === 0 ? Infinity : need.holders.length;
    const least = Math.max(1, Math.min(need.copies, suited.length, had));
    if (nodes.length < least) {
      const text = `it needs ${least} copies, but only ${nodes.length} nodes can keep one`;
      throw new QuorliteError('unavailable', `${attempt}: ${text}. Add a node`);
    }
    const full = nodes.filter((node) => !landscape.hasRoom(node, need));
    if (full.length > 0)
      throw new QuorliteError(
        'disk-full',
        `${attempt}: ${noRoomText(landscape, full, need.bytes)}`,
      );
  }
  const teams = [...catalog.teams.values()].map(({ id, copies, nodes }) => [id, copies, nodes]);
  const seen = [teams, [...catalog.drains].sort(), suited.map(({ incarnation }) => incarnation)];
  return [GUARD, ...seen.map((value) => JSON.stringify(value))];
}

/** Turns the failure of a guard into a change without effect. The caller must decide again. */
export function unlessOutdated(error: unknown): Changed {
  if (!hasCode(error, 'sql') || !messageOf(error).includes(GUARD_FAILURE)) throw error;
  return { rowsAffected: 0, rows: [] };
}

/** Says that the nodes `full` cannot take a copy of `bytes`, and what helps. */
export function noRoomText(
  { presence }: Landscape,
  full: readonly Incarnation[],
  bytes: number,
): string {
  const ids = idsIn(full, presence.members).join(', ');
  const needed = Math.ceil((bytes + FREE_BYTES.growth) / 2 ** 20);
  return `no room on ${ids}. A copy needs ${needed} MiB of disk space. Free some, or add a node`;
}
