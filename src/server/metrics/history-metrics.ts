import type { ArchiveStatus } from '../../cluster/archive/archiver.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Writes the metrics of the history and the archive. Each is null if the node has none. */
export function writeHistoryMetrics(
  out: Exposition,
  history: Pick<HistoryStore, 'bytes' | 'givenUp'> | null,
  archive: ArchiveStatus | null,
): void {
  const one = (value: number | null | undefined): Sample[] =>
    typeof value === 'number' ? [[{}, value]] : [];
  out.write('quorlite_history_bytes', one(history?.bytes));
  out.write('quorlite_history_given_up_total', one(history?.givenUp));
  out.write('quorlite_archive_writer', one(archive && Number(archive.isWriter)));
  out.write('quorlite_archive_lag_seconds', one(archive && archive.lagMs / 1000));
  out.write('quorlite_archive_failures_total', one(archive?.failures));
  out.write('quorlite_archive_gaps_total', one(archive?.gaps));
  out.write('quorlite_archive_losses_total', one(archive?.losses));
  out.write('quorlite_archive_unshared_nodes', one(archive && (archive.unshared?.length ?? 0)));
}
