import type { PlacementCounts } from '../../cluster/placement/report.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of placement. `counts` is null while the node is not a member. */
export function writePlacementMetrics(out: Exposition, counts: PlacementCounts | null): void {
  const sampleOf = (key: keyof PlacementCounts): readonly Sample[] =>
    counts === null ? [] : [[{}, counts[key]]];
  out.gauge(
    'quorlite_placement_databases',
    'Databases with the setting copies.',
    sampleOf('databases'),
  );
  out.gauge(
    'quorlite_placement_lacking',
    'Databases with too few copies on reachable nodes.',
    sampleOf('lacking'),
  );
  out.gauge(
    'quorlite_placement_remaining',
    'Databases that have yet to move.',
    sampleOf('remaining'),
  );
  out.gauge(
    'quorlite_placement_stuck',
    'Databases whose move makes no progress, or finds no node with room.',
    sampleOf('stuck'),
  );
}
