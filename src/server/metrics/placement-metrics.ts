import type { PlacementCounts } from '../../base/pure/node-figures.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of placement. `counts` is null while the node is not a member. */
export function writePlacementMetrics(out: Exposition, counts: PlacementCounts | null): void {
  const sampleOf = (key: keyof PlacementCounts): readonly Sample[] =>
    counts === null ? [] : [[{}, counts[key]]];
  out.write('quorlite_placement_databases', sampleOf('databases'));
  out.write('quorlite_placement_lacking', sampleOf('lacking'));
  out.write('quorlite_placement_remaining', sampleOf('remaining'));
  out.write('quorlite_placement_stuck', sampleOf('stuck'));
}
