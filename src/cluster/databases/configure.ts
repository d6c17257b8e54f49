import { isDeepStrictEqual } from 'node:util';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Database } from '../../database/requests/database.ts';
import {
  checkSettings,
  type DatabaseSettings,
  limitsOf,
  mergeSettings,
} from '../../sqlite/request/database-settings.ts';
import { withStamps } from '../../sqlite/request/sink-settings.ts';
import { storeForeignKeys } from '../catalog/ask.ts';
import { type Catalog, type DatabaseRecord, recordOf, settingsOf } from '../catalog/records.ts';
import { configure } from '../catalog/transitions.ts';
import { checkLocalUsers, checkVolumeSettings } from '../catalog/volume-rules.ts';
import type { Agent } from '../control/agent.ts';
import { checkMinimum, checkNames } from '../control/chains.ts';
import { checkCopies, preparePlacement } from '../control/sites.ts';
import { INDEX_GAP } from '../local/log-indexes.ts';
import type { DatabaseInfo } from '../local/registry.ts';
import { copying } from './copying.ts';
import type { Management } from './member.ts';

/** Checks and stores the settings that a client has sent. */
export async function configureDatabase(
  management: Management,
  name: string,
  { given, timeoutMs }: { readonly given: unknown; readonly timeoutMs: number },
): Promise<DatabaseInfo> {
  const { foreignKeys, ...settings } = checkSettings(given);
  const configured = await storeSettings(management, name, { settings, timeoutMs });
  await storeKeys(management.gateOf(name), foreignKeys, timeoutMs);
  return configured;
}

/** Stores `foreignKeys`, which is in the database and not in the catalog, as the last step. */
export async function storeKeys(
  database: Database,
  isOn: boolean | undefined,
  timeoutMs: number,
): Promise<void> {
  try {
    await storeForeignKeys(database, isOn, timeoutMs);
  } catch (cause) {
    const text = `The rest is done, but foreignKeys may not be set (${messageOf(cause)})`;
    throw new QuorliteError('unknown-outcome', `${text}. Set it again`, { cause });
  }
}

async function storeSettings(
  management: Management,
  name: string,
  {
    settings,
    timeoutMs,
  }: { readonly settings: Partial<DatabaseSettings>; readonly timeoutMs: number },
): Promise<DatabaseInfo> {
  const { protocol, ...patch } = settings;
  const { agent, node, table, operations, catchUps } = management.entered();
  await node.writeBarrier.pass(timeoutMs);
  for (;;) {
    await agent.catchUp(timeoutMs);
    const { record } = operations.get(name);
    const after = settingsOf(mergeSettings(JSON.parse(record.stored), patch));
    checkNames(patch.chain ?? {}, node.members, agent.catalog.layouts.get(record.id) ?? null);
    if (patch.chain !== undefined) checkMinimum(after.chain, node.members);
    checkCopies(name, { ...after, protocol: protocol ?? after.protocol }, record);
    checkVolumeSettings(record, { ...after, protocol: protocol ?? after.protocol });
    if (patch.localUsers !== undefined) checkLocalUsers(name, after);
    if (after.copies > 0) await preparePlacement(management.entered());
    if (protocol !== undefined && protocol !== record.settings.protocol)
      return convert(management, name, { ...patch, protocol });
    const isInHeader = !isDeepStrictEqual(limitsOf(after), record.header.limits);
    if (isInHeader) await operations.upgrade();
    const stamp = String(Math.floor(management.clock.calendar()));
    const sinks = patch.sinks && withStamps(patch.sinks, record.settings.sinks, stamp);
    const change = configure(record, { ...patch, sinks }, isInHeader);
    const [row] = (await table.change(change, timeoutMs)).rows;
    if (row === undefined) continue;
    const changed = recordOf(row, agent.catalog.isUpgraded);
    await agent.tryCatchUp(timeoutMs);
    // Each node reads this setting from its own catalog.
    if (patch.doubleQuotedStrings !== undefined) await catchUps.ofOthers(timeoutMs);
    // An earlier request for the same limits may still wait for its header.
    const isAsked = Object.keys(patch).some(
      (key) => key === 'sinks' || key in record.header.limits,
    );
    if (isAsked) await whenInForce(agent, changed, timeoutMs);
    return management.describe(name, changed);
  }
}

/** A group cannot switch between Raft and chain replication, so a copy replaces it. */
async function convert(
  management: Management,
  name: string,
  patch: Partial<DatabaseSettings>,
): Promise<DatabaseInfo> {
  const { node, operations } = management.withData();
  node.checkMayFound(patch.protocol === 'chain');
  using room = operations.rooms.open();
  const made = await operations.run([name], false, async () => {
    const named = operations.get(name);
    const copy = {
      like: named.record.id,
      room,
      patch,
      ...(await copying(management.entered(), named, INDEX_GAP)),
    };
    return { kind: 'convert', old: named.record, name, isForced: false, copy };
  });
  return management.describe(name, made);
}

/** Waits until the leader of a database has the settings in `record`. */
async function whenInForce(
  agent: Agent,
  { id, header }: DatabaseRecord,
  timeoutMs: number,
): Promise<void> {
  const isInForce = ({ databases, newestId }: Catalog): boolean =>
    id <= newestId && (databases.get(id)?.applied ?? Infinity) >= header.revision;
  if (await agent.until(isInForce, timeoutMs)) return;
  const text = 'The settings are saved, and take effect when the database can write again';
  throw new QuorliteError('unknown-outcome', text);
}
