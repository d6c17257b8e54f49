import type { PlacementReport } from '../../base/pure/placement.ts';
import type { PlacementCounts } from '../../cluster/placement/report.ts';
import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import { type CheckedSeries, samplesOf } from './metrics.ts';
import type { Observation } from './observe.ts';
import { runbook } from './rules.ts';

/**
 * Returns the counts of the node that reaches the most others, or null if no database has the
 * setting `copies`. A node that is cut off misses every copy.
 */
export function placementSeen(seen: readonly Observation[]): PlacementCounts | null {
  const numberOf = ({ metrics }: Observation, name: CheckedSeries): number =>
    samplesOf(metrics, name)[0]?.value ?? 0;
  const [best] = seen.toSorted(
    (a, b) => numberOf(b, 'members_connected') - numberOf(a, 'members_connected'),
  );
  if (best === undefined || numberOf(best, 'placement_databases') === 0) return null;
  return {
    databases: numberOf(best, 'placement_databases'),
    lacking: numberOf(best, 'placement_lacking'),
    remaining: numberOf(best, 'placement_remaining'),
    stuck: numberOf(best, 'placement_stuck'),
  };
}

/** Checks that each database has its copies, and that the moves can end. */
export function judgePlacement({
  lacking,
  remaining,
  stuck = 0,
  problems,
}: Pick<PlacementReport, 'lacking' | 'remaining' | 'stuck' | 'problems'>): readonly Finding[] {
  return [
    ofKind(
      'copies-lacking',
      judge('placement', `${lacking} database(s) lack a copy, and ${remaining} have yet to move`, [
        lacking > 0,
        'warning',
        `Stop no other node until they have it. ${runbook('TooFewCopies')}`,
      ]),
    ),
    ...judgeStuck(stuck),
    ...problems.map((problem) =>
      ofKind(
        problem.includes('without a majority') ? 'team-unavailable' : 'move-blocked',
        judge('placement', problem, [
          true,
          'error',
          runbook(stuck > 0 ? 'MoveStuck' : 'TooFewCopies'),
        ]),
      ),
    ),
  ];
}

/** Returns a finding if the moves of some databases are stuck. */
export function judgeStuck(count: number): readonly Finding[] {
  if (count === 0) return [];
  const advice = `"quorlite cluster placement" says why. ${runbook('MoveStuck')}`;
  return [
    ofKind(
      'moves-stuck',
      judge('placement', `${count} database(s) cannot move`, [true, 'error', advice]),
    ),
  ];
}
