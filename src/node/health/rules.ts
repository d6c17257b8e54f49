/** The problems that follow from the reports of a node's services. Nothing here does I/O. */

import { DISK_MS_MIN, spaceProblemOf, syncProblemOf } from '../../base/pure/disk-problems.ts';
import { lackingText } from '../../base/pure/node-figures.ts';
import type { PlacementReport } from '../../base/pure/placement.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import type { ArchiveStatus } from '../../cluster/archive/archiver.ts';
import { NAMED_MAX, namesText } from '../../cluster/redundancy/advice.ts';
import type { ScrubReport } from '../../cluster/scrub/report.ts';
import type { NodeReport } from '../../database/requests/report.ts';
import type { StateAges } from './state-ages.ts';

type Problems = Generator<ProblemReport>;

/** A sync that takes longer is an error, even if no other disk is faster. */
const SYNC_MS_MAX = 10_000;

/** The alert `QuorliteArchiveBehind` has the same limit. */
const ARCHIVE_LAG_MS_MAX = 60_000;

/** The watches of the disk raise the states that they act on. This yields the others. */
export function* diskProblemsOf(
  report: Pick<NodeReport, 'diskFreeBytes' | 'keepFreeBytes' | 'diskSick' | 'syncWaitedMs'>,
  syncMs: number | null,
): Problems {
  const { diskSick, syncWaitedMs } = report;
  const space = spaceProblemOf(report);
  if (space !== null) yield space;
  // A disk in memory is a choice, on which only `doctor` advises.
  const sync = syncMs === null || syncMs < DISK_MS_MIN ? null : syncProblemOf(syncMs);
  if (sync !== null) yield sync;
  if (diskSick || syncWaitedMs <= SYNC_MS_MAX) return;
  const message = `The disk hangs: a sync has taken ${Math.round(syncWaitedMs / 1000)} s so far`;
  yield { kind: 'disk-sick', message };
}

/** A state of many databases is one problem. */
export function* databaseProblemsOf(
  { awake, lacking }: Pick<NodeReport, 'awake' | 'lacking'>,
  ages: StateAges,
): Problems {
  const electing = awake.filter(({ hasLeader }) => !hasLeader).map(({ name }) => name);
  const leaderless = namesText(ages.lasting('no-leader', electing));
  if (leaderless !== '')
    yield { kind: 'no-leader', message: `The node knows no leader of database ${leaderless}` };
  const lagging = namesText(ages.lasting('lagging', lacking));
  if (lagging !== '')
    yield { kind: 'lagging', message: `The node lacks a current copy of database ${lagging}` };
}

/** Yields one problem for all chains that are too short. */
export function* chainProblemsOf({ chains }: Pick<NodeReport, 'chains'>): Problems {
  const short = chains.filter(({ missing }) => missing > 0).map(({ name }) => name);
  if (short.length === 0) return;
  yield {
    kind: 'copies-lacking',
    subject: 'chains',
    check: 'chain',
    message: `The replication chain of database ${namesText(short)} has too few nodes`,
    remedy: 'Start the missing nodes, or reconfigure the chain',
    page: 'bring-a-node-back.md',
  };
}

/** Checks that each database has its copies, and that the moves can end. */
export function* placementProblemsOf(
  report: Pick<PlacementReport, 'lacking' | 'remaining' | 'stuck' | 'problems'>,
): Problems {
  const { lacking, stuck = 0, problems } = report;
  if (lacking > 0) yield { kind: 'copies-lacking', message: lackingText(report) };
  if (stuck > 0) yield { kind: 'moves-stuck', message: `${stuck} database(s) cannot move` };
  const byKind = Map.groupBy(problems, (text) =>
    text.includes('without a majority') ? 'team-unavailable' : 'move-blocked',
  );
  for (const [kind, texts] of byKind) {
    const more = texts.length > NAMED_MAX ? ['"quorlite cluster placement" lists more'] : [];
    yield { kind, message: [...texts.slice(0, NAMED_MAX), ...more].join('. ') };
  }
}

/** Only the writer knows the state of the archive. */
export function* archiveProblemsOf(status: ArchiveStatus): Problems {
  const { url, isWriter, lagMs, error, unshared } = status;
  if (!isWriter || (error === null && lagMs <= ARCHIVE_LAG_MS_MAX)) return;
  const behind = `The archive ${url} is ${Math.round(lagMs / 1000)} s behind`;
  yield { kind: 'archive-behind', message: error === null ? behind : `${behind}: ${error}` };
  if (unshared !== undefined) yield { kind: 'archive-unshared', fields: { url, reason: error } };
}

/** Repairs may announce the failure of a disk. `RepairQueue` raises the damage that stays. */
export function* scrubProblemsOf(
  { problem, damage, repairs }: Pick<ScrubReport, 'problem' | 'damage' | 'repairs'>,
  ages: StateAges,
): Problems {
  if (problem !== null && damage.length === 0) {
    const message = `The background check ${problem}`;
    yield { kind: 'scrub-incomplete', message, fields: { reason: problem } };
  }
  if (ages.hasGrown('repairs', repairs)) {
    const message = `The node has repaired ${repairs} file(s) since its start`;
    yield { kind: 'files-repaired', message };
  }
}
