/**
 * The part of a recovery that needs a running node. Before it serves a client or admits another
 * node, it takes what only the archive has, and brings each volume to one moment. Each step can be
 * repeated: a group above `Recovery.newestId` is the work of an earlier attempt.
 */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Access } from '../../cluster/archive/encrypted-store.ts';
import { lastWritten } from '../../cluster/archive/manifest.ts';
import { newerInArchive } from '../../cluster/archive/newer.ts';
import { isPassing } from '../../cluster/archive/restore-cluster.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import { openArchive } from '../../cluster/archive/restore.ts';
import { notedStart } from '../../cluster/catalog/archive-notes.ts';
import { endLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { notedSurvived } from '../../cluster/catalog/survived.ts';
import { skipLostTenures } from '../../cluster/catalog/tenures.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import { endRecovery, type Recovery } from '../../cluster/databases/recovery.ts';
import { makePages } from '../../cluster/history/local-history.ts';
import { timeText } from '../../database/history/moment.ts';
import { takeBackLostCopies } from './lost-copies.ts';
import { reportLoss } from './replace.ts';
import {
  type ComparedArchive,
  survivingState,
  takeCatalog,
  takeDatabases,
} from './take-archive.ts';
import { markVolumesUsed, settleVolumes } from './volumes.ts';

const BACKOFF = { pauseMs: 200, pauseMsMax: 2000 };

/** Call it after `noteRecovery`. `access` is the node's archive. @throws {QuorliteError} */
export async function finishRecovery(
  parts: ClusterParts,
  recovery: Recovery,
  access: Access | null,
): Promise<void> {
  const { scope, logger } = parts;
  const waits = (error: unknown): boolean => {
    if (!isPassing(error)) return false;
    logger.info?.('The end of the recovery has to wait', { reason: messageOf(error) });
    return true;
  };
  try {
    const archive = await compare(parts, recovery, access);
    await scope.retry(BACKOFF, waits, () => attempt(parts, recovery, archive));
    await scope.retry(BACKOFF, waits, () => markVolumesUsed({ ...parts, recovery }));
  } catch (cause) {
    if (!(cause instanceof QuorliteError)) throw cause;
    const text =
      `Cannot end the recovery: ${cause.message}. Correct that, and start the node again. ` +
      'To go on without the archive, repeat quorlite recover with --accept-loss';
    throw new QuorliteError(cause.code, text, { cause });
  }
  endRecovery(parts);
}

async function compare(
  parts: ClusterParts,
  recovery: Recovery,
  access: Access | null,
): Promise<ComparedArchive | null> {
  const { survived } = recovery;
  if (survived?.archive !== 'required' && survived?.archive !== 'optional') return null;
  if (access === null && survived.isPresumed === true) return null;
  try {
    if (access === null) throw new QuorliteError('configuration', 'the node lacks --archive');
    const reader = await openArchive(access);
    const { manifest } = reader;
    if (manifest.cluster !== survived.cluster)
      throw new QuorliteError(
        'wrong-cluster',
        `${access.store.place} is another cluster's archive`,
      );
    const newer = newerInArchive(manifest, survived);
    return {
      reader,
      survived,
      newer,
      makePages: (bytes) => makePages(parts, bytes),
      survivingState: (key) => survivingState({ ...parts, recovery }, key),
    };
  } catch (error) {
    if (survived.archive === 'required' || !(error instanceof QuorliteError)) throw error;
    const text = 'The recovery goes on without the archive, which may have newer data';
    await reportLoss({ ...parts, recovery }, `${text}: ${error.message}`);
    return null;
  }
}

async function attempt(
  parts: ClusterParts,
  recovery: Recovery,
  archive: ComparedArchive | null,
): Promise<void> {
  const { agent, table, clock } = parts;
  await agent.catchUp(STEP_MS);
  // An operation on a database that the node cannot use never ends by itself.
  await agent.until(
    ({ operations }) => operations.every((one) => one.phase !== 'decided'),
    STEP_MS,
  );
  if (archive !== null) await takeDatabases({ ...parts, recovery }, archive);
  await takeBackLostCopies({ ...parts, recovery });
  await settleVolumes({ ...parts, recovery }, archive);
  if (archive === null) return;
  await takeCatalog(parts, archive);
  const { damage, manifest } = archive.reader;
  if (damage !== null) {
    const loss = `Changes in the archive after ${timeText(manifest.timeMs)} are left out`;
    await reportRestoreLoss(parts, `${loss}, because ${damage}`);
  }
  const takenThrough = lastWritten(manifest);
  const survived = notedSurvived({ ...archive.survived, archive: 'too late', takenThrough });
  const nowMs = clock.calendar();
  const changes = [...survived, ...notedStart(nowMs), ...endLostPeriods(nowMs)];
  // `noteRecovery` has skipped no tenures if only the archive had volumes.
  const [oldestId = 0] = agent.catalog.volumes.keys();
  if (oldestId > recovery.newestId) changes.push(...skipLostTenures(nowMs));
  await table.change(changes, STEP_MS);
  await agent.catchUp(STEP_MS);
}
