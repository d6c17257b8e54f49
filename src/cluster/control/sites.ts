/** Checks the setting `copies`, and chooses the nodes on which a new group begins. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { MAIN } from '../catalog/names.ts';
import { checkPlacement } from '../catalog/placement/check.ts';
import { type Need, newNeed } from '../catalog/placement/landscape.ts';
import type { Site } from '../catalog/placement/placement.ts';
import { planPlacement } from '../catalog/placement/plan.ts';
import { firstNodesFor, soundTeams } from '../catalog/placement/teams.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { DatabaseNode } from '../local/database-node.ts';
import type { NodeWatch } from './node-watch.ts';
import type { Parts } from './parts.ts';
import { addPlacement } from './placement-schema.ts';

/** A burst of new databases shares the nodes' reports for this long. */
const REPORT_AGE_MS = 250;

type SiteParts = Parts & { readonly watch: NodeWatch };

/** What matters here of the request for an operation. */
interface CopyRequest {
  readonly old: DatabaseRecord | null;
  readonly copy: {
    readonly like: GroupId | null;
    readonly patch: object;
    readonly bytes: number;
  } | null;
}

/** Returns the node's default for a new database with the settings `given`, as a patch. */
export function copiesOfNew(
  { defaultCopies: copies }: DatabaseNode,
  given: Partial<DatabaseSettings>,
): Partial<DatabaseSettings> {
  return copies === 0 || given.protocol === 'chain' ? {} : { copies };
}

/** @throws {QuorliteError} `invalid-request` if a database, new or not, cannot have `settings` */
export function checkCopies(
  name: string,
  { copies, protocol }: DatabaseSettings,
  record: DatabaseRecord | null,
): void {
  const refuse = (reason: string): never => {
    throw new QuorliteError('invalid-request', `Cannot change the settings: ${reason}`);
  };
  if (copies === 0) return;
  if (name === MAIN) refuse('main is on all nodes. Give "copies" to another database');
  if (protocol === 'chain') refuse('a chain chooses its own nodes. Set "copies" to 0');
  if (record?.header.writer !== undefined)
    refuse(`an application under "quorlite run" needs ${name} on every node`);
}

/** Makes the catalog ready for teams. */
export async function preparePlacement(
  parts: Parts & { readonly operations: { upgrade(): Promise<void> } },
): Promise<void> {
  await parts.operations.upgrade();
  await addPlacement(parts);
}

/** Returns where an empty database begins, or null if on all nodes. */
export async function siteOfNew(parts: SiteParts, copies: number): Promise<Site | null> {
  return copies === 0 ? null : await siteFor(parts, newNeed(copies, 0), null);
}

/**
 * Returns where the copy of an operation begins, or null. It stays with the team of the database
 * that it replaces. This node makes the copy, and so is a member too, until the database moves.
 */
export async function siteOfCopy(
  parts: SiteParts,
  { copy, old }: CopyRequest,
): Promise<Site | null> {
  if (copy === null) return null;
  const { agent, node } = parts;
  const { catalog } = agent;
  const like = copy.like === null ? undefined : catalog.databases.get(copy.like);
  const { copies = like?.settings.copies ?? 0 } = copy.patch as Partial<DatabaseSettings>;
  if (copies === 0) return null;
  // This node checks its own space when it writes the copy, and may have done so already.
  const arriving = new Map([[node.incarnation, copy.bytes]]);
  const site = await siteFor(parts, { ...newNeed(copies, copy.bytes), arriving }, old);
  return { ...site, nodes: [...new Set([...site.nodes, node.incarnation])] };
}

async function siteFor(parts: SiteParts, need: Need, old: DatabaseRecord | null): Promise<Site> {
  const { agent, watch } = parts;
  await addPlacement(parts);
  await watch.refresh(need.bytes === 0 ? REPORT_AGE_MS : 0);
  const { landscape } = planPlacement(agent.catalog, watch.presence);
  const own = soundTeams(landscape, need).find(({ id }) => id === old?.team);
  const nodes = own?.nodes ?? firstNodesFor(landscape, need);
  const guard = checkPlacement(landscape, 'Cannot place the database', [{ need, nodes }]);
  const team = landscape.teamOn(need.copies, nodes);
  return { guard, team, nodes: team.nodes };
}
