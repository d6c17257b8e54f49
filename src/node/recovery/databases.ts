/** Executes the plan of a recovery for drops, for names, and for the databases outside volumes. */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { chooseByName } from '../../cluster/archive/choose.ts';
import { groupOf } from '../../cluster/archive/manifest.ts';
import { missedBy } from '../../cluster/archive/newer.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import { salvage, type Salvaged } from '../../cluster/archive/salvage.ts';
import { beginLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { MAIN } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import {
  type ArchiveChoice,
  isPresent,
  type OwnSubject,
  stateIn,
} from '../../cluster/databases/recovery-plan.ts';
import { LATEST, momentText } from '../../database/history/moment.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import { recordsOf } from '../../volume/tables/databases.ts';
import { isAfter } from './compare.ts';
import { namesAfter, type PlannedName } from './names.ts';
import { ownPagesOf } from './own-pages.ts';
import {
  type ComparedArchive,
  drop,
  giveName,
  isMadeAnew,
  type RecoveryParts,
  replace,
  reportLoss,
  reportOtherPast,
  sourceFor,
} from './replace.ts';

/** Closes the node's history for the times in which the archive is right. */
export async function noteMissedPeriods(
  parts: RecoveryParts,
  archive: ComparedArchive,
): Promise<void> {
  const { reader, survived, comparison } = archive;
  const kept = new Set([
    ...comparison.choices.flatMap((one) => (one.source === 'node' ? one.lineage : [])),
    ...comparison.strangers,
  ]);
  // Only the branch's own rows say when a group has ended, and only borrowed ones have its writes.
  const missed = [reader.ownManifest, reader.manifest]
    .flatMap((manifest) => missedBy(survived, manifest))
    .filter(([id]) => !kept.has(survived.logs[id]?.lineage ?? id));
  await parts.table.change(beginLostPeriods(missed), STEP_MS);
}

/** Drops a database or volume, as the archive says. */
export async function takeDrop(
  parts: RecoveryParts,
  { kind, name, lineage }: ArchiveChoice,
): Promise<void> {
  const { agent, logger, table } = parts;
  const record = byLineage(parts).get(lineage);
  if (record === undefined) return;
  if (kind === 'volume') {
    const wholeMs = stateIn(parts.own.get(lineage))?.clockMs ?? 0;
    await table.change(beginLostPeriods([[record.id, wholeMs]]), STEP_MS);
    for (const file of recordsOf(agent.catalog, name).values()) await drop(parts, file);
  }
  await drop(parts, record);
  logger.info?.('Dropped a database, as the archive says', { database: String(record.name) });
}

/** Keeps the past of a database that the operator has not chosen. */
export async function keepOtherDatabase(
  parts: RecoveryParts,
  archive: ComparedArchive,
  choice: ArchiveChoice & { readonly otherPast: string },
): Promise<void> {
  const { otherPast: name, source, change, lineage } = choice;
  const subject = parts.own.get(lineage);
  const [own] = stateIn(subject)?.states ?? [];
  if (parts.agent.named.has(name) || (source === 'node' && change === 'drop')) return;
  if (source === 'archive' && subject?.state === 'unusable') {
    const loss = `The left-out database ${subject.name} may have diverged`;
    return await reportLoss(parts, `${loss}, and its files are given up`);
  }
  const found =
    source === 'archive'
      ? own && (await ownPagesOf(parts, own))
      : await archivedPages(parts, archive, choice);
  if (found === undefined || found === null) return;
  using _pages = found.pages;
  const planned = namesAfter(parts.plan.own, archive.comparison).get(lineage);
  await reportOtherPast(parts, { ...choice, name: planned?.name ?? choice.name });
  // No sink may get its rows a second time.
  await replace(parts, { ...found, name, settings: {} });
}

/** Takes the names and the writes that the plan takes from the archive. */
export async function takeDatabases(parts: RecoveryParts, archive: ComparedArchive): Promise<void> {
  const { newer, choices } = archive.comparison;
  const names = namesAfter(parts.plan.own, archive.comparison);
  for (const [lineage, planned] of names)
    if (planned.name !== planned.wanted) await giveUpName(parts, lineage, planned);
  const records = byLineage(parts);
  const chosen = new Map(choices.map((choice) => [choice.archivedLineage, choice]));
  for (const { kind, lineage, volume, name: archivedName } of newer) {
    if (volume !== null || kind === 'drop' || kind === 'users') continue;
    const choice = chosen.get(lineage);
    const own = parts.own.get(choice?.lineage ?? lineage);
    if (own === undefined && choice?.source !== 'archive') continue;
    const planned = names.get(choice?.lineage ?? lineage);
    const { name } = must(planned, () => `No name is planned for ${archivedName}`);
    if (isMadeAnew(parts, parts.agent.named.get(name)?.record)) continue;
    // Another recovery has used the same new numbers as this one, for other databases.
    await giveName(parts, name, own && records.get(own.lineage));
    if (choice?.source === 'archive') await takeArchived(parts, archive, { choice, own, name });
  }
}

/** Takes back a load, restore or fork whose copy only lost nodes had, unless the archive had it. */
export async function takeBackLostCopy(parts: RecoveryParts, subject: OwnSubject): Promise<void> {
  const record = parts.agent.catalog.databases.get(subject.group);
  const state = stateIn(subject);
  if (record === undefined || subject.state === 'unusable' || (state !== null && isPresent(state)))
    return;
  const name = String(record.name);
  const rebuilt = state && (await ownPagesOf(parts, state.states[0]).catch(nullIf('corrupt')));
  using _pages = rebuilt?.pages;
  if (rebuilt === null && name === MAIN) return await reportLostCopy(parts, name, 'is empty');
  await parts.table.change(beginLostPeriods([[record.id, 0]]), STEP_MS);
  if (rebuilt === null) {
    await reportLostCopy(parts, name, 'is dropped');
    return await drop(parts, record);
  }
  await reportLostCopy(parts, name, `went back to ${momentText(rebuilt.point)}`);
  await replace(parts, { ...rebuilt, name, settings: {} });
}

/** Reports that a database cannot have its name, and renames it if the node has it. */
async function giveUpName(
  parts: RecoveryParts,
  lineage: GroupId,
  { name, wanted, side }: PlannedName,
): Promise<void> {
  if (parts.agent.named.has(name)) return;
  const cause = 'because another database has that name';
  await reportLoss(parts, `The ${side}'s database ${wanted} is now called ${name}, ${cause}`);
  if (parts.own.has(lineage)) await giveName(parts, name, byLineage(parts).get(lineage));
}

async function takeArchived(
  parts: RecoveryParts,
  archive: ComparedArchive,
  {
    choice,
    own,
    name,
  }: {
    readonly choice: ArchiveChoice;
    readonly own: OwnSubject | undefined;
    readonly name: string;
  },
): Promise<void> {
  const found = await archivedPages(parts, archive, choice);
  if (found === null) return;
  using _pages = found.pages;
  const { point, group } = found;
  const state = stateIn(own);
  if (own !== undefined && group < own.group && (state === null || !isPresent(state)))
    await reportLostCopy(parts, name, `went back to ${momentText(point)}`);
  if (choice.warning !== null) await reportLoss(parts, choice.warning);
  await replace(parts, { ...found, name });
  parts.logger.info?.('Took a database from the archive', {
    database: name,
    state: momentText(point),
  });
}

/**
 * Rebuilds the archive's state. After damage, it reports that, and returns the newest state that is
 * left, or null if the node's is as good.
 */
async function archivedPages(
  parts: RecoveryParts,
  archive: ComparedArchive,
  choice: ArchiveChoice,
): Promise<
  (RebuiltPages & { readonly group: GroupId; readonly settings: Partial<DatabaseSettings> }) | null
> {
  const { name, lineage, otherPast } = choice;
  const goal = chooseByName(archive.reader, name, LATEST);
  const origin = { group: groupOf(goal.archived.key), settings: goal.archived.settings };
  const found: Salvaged | string = await salvage(sourceFor(archive, choice), goal).catch(damageOf);
  if (typeof found !== 'string' && found.damage === null) return { ...found, ...origin };
  using unused = new CleanupStack();
  if (typeof found !== 'string') unused.use(found.pages);
  const [own] = stateIn(parts.own.get(lineage))?.states ?? [];
  const isWanted =
    typeof found !== 'string' &&
    (own === undefined ||
      otherPast !== null ||
      isAfter({ ...origin, index: found.point.index }, own));
  const outcome = isWanted ? `is as of ${momentText(found.point)}` : 'stays as on this node';
  const damage = typeof found === 'string' ? found : found.damage;
  await reportRestoreLoss(parts, `The database ${name} ${outcome}, because ${damage}`);
  if (!isWanted) return null;
  unused.move();
  return { ...found, ...origin };
}

function reportLostCopy(parts: RecoveryParts, name: string, outcome: string): Promise<void> {
  const cause = 'the recovered node had no copy of its last load, restore or fork';
  return reportLoss(parts, `The database ${name} ${outcome}, because ${cause}`);
}

function byLineage({ agent }: RecoveryParts): Map<GroupId, DatabaseRecord> {
  return new Map(agent.named.values().map(({ record }) => [record.lineage, record]));
}
