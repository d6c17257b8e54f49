/**
 * The part of a recovery that needs a running node. Before it serves a client or admits another
 * node, it executes the plan. Each step can be repeated: a group above `Recovery.newestId` is the
 * work of an earlier attempt.
 */

import { must } from '../../base/pure/assert.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { restoreWhenRoom } from '../../base/system/restore-room.ts';
import { Archive } from '../../cluster/archive/branches/archive.ts';
import { ROOT } from '../../cluster/archive/branches/records.ts';
import { hasTakenAll } from '../../cluster/archive/branches/taken.ts';
import { openGroupsIn } from '../../cluster/archive/catalog-changes.ts';
import type { Access } from '../../cluster/archive/encrypted-store.ts';
import { lastWritten } from '../../cluster/archive/manifest.ts';
import type { HasState } from '../../cluster/archive/newer.ts';
import { knownPositionOf } from '../../cluster/archive/positions.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { isPassing } from '../../cluster/archive/restore-cluster.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import { readingArchive } from '../../cluster/archive/restore.ts';
import { notedStart, readNotes } from '../../cluster/catalog/archive-notes.ts';
import { endLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { notedSurvived, type Survived } from '../../cluster/catalog/survived.ts';
import { skipLostTenures } from '../../cluster/catalog/tenures.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import { type Comparison, needsArchive } from '../../cluster/databases/recovery-plan.ts';
import { endRecovery, type Recovery, saveRecovery } from '../../cluster/databases/recovery.ts';
import { makePages } from '../../cluster/history/local-history.ts';
import { timeText } from '../../database/history/moment.ts';
import { type Ancestry, ancestryOf } from '../../database/state/runs.ts';
import { isLost } from '../../volume/past/lost-files.ts';
import { isBeforeOwnBranch } from './archive-plan.ts';
import { takeCatalog } from './archived-catalog.ts';
import { compareWithArchive } from './compare.ts';
import { branchesToCompare, isOfBranch } from './compared-branch.ts';
import {
  keepOtherDatabase,
  noteMissedPeriods,
  takeBackLostCopy,
  takeDatabases,
  takeDrop,
} from './databases.ts';
import { twoPastsText } from './decision.ts';
import { knownStates } from './known-states.ts';
import { survivingState } from './own-pages.ts';
import { type ComparedArchive, type RecoveryParts, reportLoss } from './replace.ts';
import { keepOtherVolume, markVolumesUsed, takeArchivedVolume, takeOwnVolume } from './volumes.ts';

export { planAtStart } from './plan.ts';

const BACKOFF = { pauseMs: 200, pauseMsMax: 2000 };

/** Call it after `noteRecovery`. `access` is the node's archive. @throws {QuorliteError} */
export async function finishRecovery(
  given: ClusterParts,
  recovery: Recovery,
  access: Access | null,
): Promise<void> {
  const { scope, logger } = given;
  const plan = must(recovery.plan, () => 'The recovery has no plan');
  const parts = {
    ...given,
    recovery,
    plan,
    own: new Map(plan.own.map((one) => [one.lineage, one])),
  };
  const waits = (error: unknown): boolean => {
    if (!isPassing(error)) return false;
    logger.info?.('The end of the recovery has to wait', { reason: messageOf(error) });
    return true;
  };
  const insist = (step: () => Promise<void>): Promise<void> =>
    scope.retry(BACKOFF, waits, () => restoreWhenRoom(scope, step));
  try {
    const archive = await restoreWhenRoom(scope, () => openCompared(parts, access));
    await insist(() => attempt(parts, archive));
    await insist(() => markVolumesUsed(parts));
  } catch (cause) {
    if (!(cause instanceof QuorliteError)) throw cause;
    const text =
      `Cannot end the recovery: ${cause.message}. Correct that, and start the node again. ` +
      'To go on without the archive, repeat quorlite recover with --accept-loss';
    throw new QuorliteError(cause.code, text, { cause });
  }
  endRecovery(parts);
}

/** Returns null if the plan does without the archive, or may do so and cannot read it. */
async function openCompared(
  parts: RecoveryParts,
  access: Access | null,
): Promise<ComparedArchive | null> {
  const { survived } = parts.recovery;
  if (survived?.archive !== 'required' && survived?.archive !== 'optional') return null;
  if (access === null && survived.isPresumed === true) return null;
  let archive: ComparedArchive;
  try {
    if (access === null) throw new QuorliteError('configuration', 'the node lacks --archive');
    const { reader, branch } = await readingArchive(access, () =>
      readBranch(parts, access, survived),
    );
    if (isBeforeOwnBranch(await readNotes(parts.table), survived, reader)) return null;
    if (reader.manifest.cluster !== survived.cluster)
      throw new QuorliteError(
        'wrong-cluster',
        `${access.store.place} is another cluster's archive`,
      );
    const source = {
      reader,
      survived: {
        ...survived,
        branch,
        ...(branch !== (survived.branch ?? ROOT) && { takenThrough: null }),
      },
      makePages: (bytes: number) => makePages(parts, bytes),
      survivingState: (key: string) => survivingState(parts, key),
    };
    archive = { ...source, comparison: await comparisonWith(parts, source) };
  } catch (error) {
    if (survived.archive === 'required' || !(error instanceof QuorliteError)) throw error;
    // The archive is readable, and only this node lacks room.
    if (hasCode(error, 'disk-full')) throw error;
    const text = 'The recovery goes on without the archive, which may have newer data';
    await reportLoss(parts, `${text}: ${error.message}`);
    return null;
  }
  const undecided = twoPastsText(archive.comparison);
  if (undecided !== null)
    throw new QuorliteError('configuration', `${undecided}, in a repeated quorlite recover`);
  if (archive.comparison !== parts.plan.comparison) keepComparison(parts, archive);
  return archive;
}

/** Reads the branch that the command has compared, or else the cluster's own. */
async function readBranch(
  { table }: RecoveryParts,
  access: Access,
  survived: Survived,
): Promise<{ reader: Reader; branch: string }> {
  const archive = await Archive.open(access);
  const compared = archive.branches.find(({ id }) => id === survived.branch);
  const [branch] = compared
    ? [compared]
    : branchesToCompare(archive, await readNotes(table), [survived.cluster]);
  return { reader: await archive.read({}, branch), branch: branch.id };
}

/** The command has saved each database, so its runs are known without waking it. */
async function statesOf(parts: RecoveryParts, groups: readonly GroupId[]): Promise<HasState> {
  const ancestries = new Map<GroupId, Ancestry[]>();
  for (const group of groups) {
    const position = await knownPositionOf(parts, group);
    if (position !== null) ancestries.set(group, [ancestryOf(position)]);
  }
  return knownStates((group) => ancestries.get(group) ?? [], parts.node.history);
}

/** Compares only if the command has not seen the archive as it is now. */
async function comparisonWith(
  parts: RecoveryParts,
  archive: Omit<ComparedArchive, 'comparison'>,
): Promise<Comparison> {
  const { plan, agent, table } = parts;
  const { manifest } = archive.reader;
  const { cluster, branch = ROOT } = archive.survived;
  if (plan.comparison !== null && isOfBranch(plan.comparison, branch, lastWritten(manifest)))
    return plan.comparison;
  const found = { catalog: agent.catalog, notes: await readNotes(table) };
  const hasState = await statesOf(parts, openGroupsIn(manifest, cluster));
  return await compareWithArchive({
    ...plan,
    archive,
    survived: archive.survived,
    found,
    hasState,
  });
}

/** A later attempt would compare what this one has changed. */
function keepComparison(
  { node, recovery, plan }: RecoveryParts,
  { comparison, survived }: ComparedArchive,
): void {
  const { disk, storage } = node.opened;
  saveRecovery(disk, storage.directory.path, {
    ...recovery,
    isNoted: true,
    plan: { ...plan, comparison },
    survived: needsArchive(comparison) ? { ...survived, archive: 'required' } : survived,
  });
}

async function attempt(parts: RecoveryParts, archive: ComparedArchive | null): Promise<void> {
  const { agent, plan } = parts;
  await agent.catchUp(STEP_MS);
  // An operation on a database that the node cannot use never ends by itself.
  await agent.until(
    ({ operations }) => operations.every((one) => one.phase !== 'decided'),
    STEP_MS,
  );
  if (archive !== null) await takeFromArchive(parts, archive);
  for (const subject of plan.own)
    if (subject.kind === 'volume') await takeOwnVolume(parts, subject, archive);
    else await takeBackLostCopy(parts, subject);
  if (archive !== null) await endComparison(parts, archive);
}

async function takeFromArchive(parts: RecoveryParts, archive: ComparedArchive): Promise<void> {
  const { choices, losses } = archive.comparison;
  for (const { text, isDamage } of losses)
    await (isDamage ? reportRestoreLoss : reportLoss)(parts, text);
  for (const { otherPast, ...choice } of choices) {
    const keep = choice.kind === 'volume' ? keepOtherVolume : keepOtherDatabase;
    try {
      if (otherPast !== null) await keep(parts, archive, { ...choice, otherPast });
    } catch (error) {
      if (!isLost(error)) throw error;
      const loss = `Cannot keep the data of the ${choice.kind} ${choice.name} that was not chosen`;
      await reportLoss(parts, `${loss}, because ${messageOf(error)}`);
    }
  }
  await noteMissedPeriods(parts, archive);
  const taken = choices.filter(({ source }) => source === 'archive');
  for (const choice of taken) if (choice.change === 'drop') await takeDrop(parts, choice);
  await takeDatabases(parts, archive);
  for (const choice of taken)
    if (choice.kind === 'volume' && choice.change === 'writes')
      await takeArchivedVolume(parts, archive, choice);
}

/** Notes that the cluster has all that it wants of the archive, and so may close its branch. */
async function endComparison(parts: RecoveryParts, archive: ComparedArchive): Promise<void> {
  const { agent, table, clock, recovery } = parts;
  const { damage, manifest } = archive.reader;
  if (archive.comparison.catalog === 'archive')
    await takeCatalog(parts, manifest, archive.survived);
  if (damage !== null) {
    const loss = `Changes in the archive after ${timeText(manifest.timeMs)} are left out`;
    await reportRestoreLoss(parts, `${loss}, because ${damage}`);
  }
  const takenThrough = lastWritten(manifest);
  const isWhole = hasTakenAll(archive.comparison, archive.survived, parts.losses.losses);
  const taken = { archive: 'too late', takenThrough, hasTakenAll: isWhole } as const;
  const survived = notedSurvived({ ...archive.survived, ...taken });
  const nowMs = clock.calendar();
  const changes = [...survived, ...notedStart(nowMs), ...endLostPeriods(nowMs)];
  // `noteRecovery` has skipped no tenures if only the archive had volumes.
  const [oldestId = 0] = agent.catalog.volumes.keys();
  if (oldestId > recovery.newestId) changes.push(...skipLostTenures(nowMs));
  await table.change(changes, STEP_MS);
  await agent.catchUp(STEP_MS);
}
