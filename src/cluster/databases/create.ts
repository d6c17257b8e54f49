import type { GroupId } from '../../base/pure/ids.ts';
import { moved } from '../../database/state/failure.ts';
import { foundersIn } from '../../replication/host/membership/founding.ts';
import {
  checkSettings,
  type DatabaseSettings,
  mergeSettings,
  NEW_SETTINGS,
} from '../../sqlite/request/database-settings.ts';
import { checkName } from '../catalog/names.ts';
import { unlessOutdated } from '../catalog/placement/check.ts';
import { foundersOn } from '../catalog/placement/placement.ts';
import { type DatabaseRecord, recordOf, settingsOf } from '../catalog/records.ts';
import type { MetadataHolder } from '../catalog/tenures.ts';
import { create } from '../catalog/transitions.ts';
import { checkLocalUsers } from '../catalog/volume-rules.ts';
import { checkMinimum, checkNames } from '../control/chains.ts';
import { checkCopies, copiesOfNew, siteOfNew } from '../control/sites.ts';
import type { DatabaseInfo } from '../local/registry.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { storeKeys } from './configure.ts';
import type { Management } from './member.ts';

/** The settings of an empty database: those of the database `like`, if any, with a patch. */
export interface Creation {
  readonly like: GroupId | null;
  readonly settings: Partial<DatabaseSettings>;
  readonly timeoutMs: number;
  /**
   * The tenure that needs the database for a file. Only its metadata leads others to the database.
   */
  readonly holder?: MetadataHolder;
}

/**
 * Creates an empty database.
 *
 * @throws {QuorliteError} `name-taken`, `too-large`, or `moved` if the `holder` has to check that
 *   it still has its metadata
 */
export async function createDatabase(
  parts: Omit<ClusterParts, 'catalog'>,
  name: string,
  { like, settings, timeoutMs, holder }: Creation,
): Promise<DatabaseRecord> {
  const { node, table, agent, operations, reconciler } = parts;
  mergeSettings({}, settings);
  await node.writeBarrier.pass(timeoutMs);
  operations.checkRoom();
  for (let isFirst = true; ; isFirst = false) {
    if (!isFirst || !agent.catalog.isUpgraded) {
      await operations.settle([name], timeoutMs);
      operations.keepFree(name);
      await operations.upgrade();
    }
    const site = await siteOfNew({ ...parts, watch: reconciler.watch }, settings.copies ?? 0);
    // A chain gets its members later.
    const voters = settings.protocol === 'chain' ? [] : foundersIn(node.host.config);
    const founders = site === null ? voters : foundersOn(site.nodes, node.members);
    const change = create(name, founders, { like, settings, site, holder });
    const [row] = (await table.change(change, timeoutMs).catch(unlessOutdated)).rows;
    if (row === undefined && holder !== undefined) throw moved();
    if (row === undefined) continue;
    await agent.tryCatchUp(timeoutMs);
    return recordOf(row, true);
  }
}

/** Checks the name and the settings that a client has sent, and creates the database. */
export async function createForClient(
  management: Management,
  name: string,
  { given, timeoutMs }: { readonly given: unknown; readonly timeoutMs: number },
): Promise<DatabaseInfo> {
  const { foreignKeys, ...settings } = checkSettings(given);
  const { members } = management.entered().node;
  checkNames(settings.chain ?? {}, members, null);
  checkMinimum(settings.chain ?? {}, members);
  checkName(name);
  const all = { ...NEW_SETTINGS, ...copiesOfNew(management.entered().node, settings), ...settings };
  checkCopies(name, settingsOf(all), null);
  checkLocalUsers(name, settingsOf(all));
  const created = await createDatabase(management.entered(), name, {
    like: null,
    settings: all,
    timeoutMs,
  });
  await storeKeys(management.gateOf(name), foreignKeys, timeoutMs);
  return management.describe(name, created);
}
