import type { ClusterId } from '../../../base/pure/ids.ts';
import type { KeptDatabase, Survivor } from '../../../cluster/databases/survivor.ts';
import { timeText } from '../../../database/history/moment.ts';
import type { RecoveryPurpose } from '../../../replication/host/recover.ts';
import { columnLines } from '../output.ts';
import type { ArchiveCheck } from './archive-check.ts';

/** The state found in the data directory of the surviving node. */
export type Found = Pick<Survivor, 'id' | 'cluster' | 'members' | 'databases'> & {
  readonly archive: ArchiveCheck;
};

/**
 * Formats the report of `quorlite recover`. It shows the last log entry of each database, warns of
 * data loss, and explains how to choose the node to recover from.
 */
export function describe(
  { id, cluster, members, databases, archive }: Found,
  purpose: RecoveryPurpose = 'replace',
): string {
  const rows = databases.map((database) => {
    const { index, term } = database.last;
    return [
      nameOf(database),
      String(term),
      String(index),
      lastWriteOf(database) ?? '-',
      remarkOn(database),
    ] as const;
  });
  const table = [['database', 'term', 'last entry', 'last write', ''] as const, ...rows];
  const widths = [0, 1, 2, 3].map((at) => Math.max(...table.map((row) => row[at]?.length ?? 0)));
  const lines = table.map(([name, ...cells]) => {
    const [term, index, time, remark] = cells;
    const numbers = [term.padStart(widths[1] ?? 0), index.padStart(widths[2] ?? 0)];
    return [name.padEnd(widths[0] ?? 0), ...numbers, time.padEnd(widths[3] ?? 0), remark]
      .join('  ')
      .trimEnd();
  });
  const others = members.filter((member) => member !== id).join(', ');
  const state = `Node ${id} of cluster ${cluster ?? 'without an id'} (${members.join(', ')}) has:

${lines.join('\n')}`;
  if (purpose === 'separate') {
    return `${state}

The new cluster is node ${id} alone, with this data and these users. It has no sinks, and writes
neither to the archive nor to the automatic backups of the original. Do this only on a clone.

`;
  }
  return `${state}${archiveText(archive)}

Log entries that only other nodes have will be lost, even acknowledged ones. Run this command
with --dry-run on every surviving node, and recover only the one with the newest log (the
highest term; if the terms are equal, the highest last entry).

Do this only when a majority of the nodes is lost for good. The new cluster is node ${id} alone.
It rejects the other nodes (${others || 'none'}), which can only join with empty data directories.

`;
}

/** Formats the report as JSON. `recovered` is the new cluster id, or null if nothing changed. */
export function toJson(found: Found, recovered: ClusterId | null): string {
  const { id, cluster, members } = found;
  const databases = found.databases.map((database) => {
    const { group, name, last, damage, isUnusable } = database;
    const time = lastWriteOf(database);
    return { group, name, term: last.term, index: last.index, time, damage, usable: !isUnusable };
  });
  const archive = archiveDocument(found.archive);
  return `${JSON.stringify({ id, cluster, members, databases, archive, recovered }, null, 2)}\n`;
}

function archiveText(archive: ArchiveCheck): string {
  if (archive.kind !== 'compared') return '';
  const { url, writtenMs, newer } = archive;
  const head = `\n\nThe archive ${url} was last written at ${timeText(writtenMs)}.`;
  if (newer.length === 0) return `${head}\nIt has nothing that this node lacks.`;
  const rows = newer.map(({ name, timeMs }) => [name, timeText(timeMs)]);
  const lines = columnLines([['database', 'last write'], ...rows]);
  return `${head}\nIt has changes that this node LACKS:\n\n${lines.join('\n')}`;
}

function archiveDocument(archive: ArchiveCheck): object | null {
  if (archive.kind === 'none') return null;
  if (archive.kind === 'unchecked') return { url: archive.url, error: archive.reason };
  const newer = archive.newer.map(({ name, timeMs }) => ({ name, time: timeText(timeMs) }));
  return { url: archive.url, writtenAt: timeText(archive.writtenMs), newer };
}

function lastWriteOf({ lastWriteMs }: KeptDatabase): string | null {
  return lastWriteMs === 0 ? null : timeText(lastWriteMs);
}

function nameOf({ group, name }: KeptDatabase): string {
  return name ?? (group === 0 ? '(list of databases)' : `(number ${group})`);
}

function remarkOn({ last, damage, isUnusable }: KeptDatabase): string {
  if (isUnusable) return `CANNOT BE USED: ${damage}`;
  if (damage !== null) return `log entries may be missing: ${damage}`;
  return last.index === 0 ? 'this node has no copy: the database will be empty' : '';
}
