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
  out.gauge(
    'quorlite_history_bytes',
    'Disk space that the earlier states of databases take.',
    one(history?.bytes),
  );
  out.counter(
    'quorlite_history_given_up_total',
    'Times that history was deleted early: for its size limit, for free space, or after an error.',
    one(history?.givenUp),
  );
  out.gauge(
    'quorlite_archive_writer',
    '1 on the node that writes the archive.',
    one(archive && Number(archive.isWriter)),
  );
  out.gauge(
    'quorlite_archive_lag_seconds',
    'For how long the archive has lacked a write, a database, an object or its check.',
    one(archive && archive.lagMs / 1000),
  );
  out.counter(
    'quorlite_archive_failures_total',
    'Failed attempts to write the archive.',
    one(archive?.failures),
  );
  out.counter(
    'quorlite_archive_gaps_total',
    'Times that no node had the next entries for the archive.',
    one(archive?.gaps),
  );
  out.counter(
    'quorlite_archive_losses_total',
    'Times that the writer has found objects of the archive missing.',
    one(archive?.losses),
  );
  out.gauge(
    'quorlite_archive_unshared_nodes',
    'Nodes that cannot read what the writer puts into the archive.',
    one(archive && (archive.unshared?.length ?? 0)),
  );
}
