import type { ClusterId } from '../../../base/pure/ids.ts';
import type { KeptDatabase, Survivor } from '../../../cluster/databases/survivor.ts';
import type { RecoveryPurpose } from '../../../replication/host/recover.ts';

/** The state found in the data directory of the surviving node. */
export type Found = Pick<Survivor, 'id' | 'cluster' | 'members' | 'databases'>;

/**
 * Formats the report of `quorlite recover`. It shows the last log entry of each database, warns of
 * data loss, and explains how to choose the node to recover from.
 */
export function describe(
  { id, cluster, members, databases }: Found,
  purpose: RecoveryPurpose = 'replace',
): string {
  const rows = databases.map((database) => {
    const { index, term } = database.last;
    return [nameOf(database), String(term), String(index), remarkOn(database)] as const;
  });
  const table = [['database', 'term', 'last entry', ''] as const, ...rows];
  const widths = [0, 1, 2].map((at) => Math.max(...table.map((row) => row[at]?.length ?? 0)));
  const lines = table.map(([name, ...cells]) => {
    const [term, index, remark] = cells;
    const numbers = [term.padStart(widths[1] ?? 0), index.padStart(widths[2] ?? 0)];
    return [name.padEnd(widths[0] ?? 0), ...numbers, remark].join('  ').trimEnd();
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
  return `${state}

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
    return { group, name, term: last.term, index: last.index, damage, usable: !isUnusable };
  });
  return `${JSON.stringify({ id, cluster, members, databases, recovered }, null, 2)}\n`;
}

function nameOf({ group, name }: KeptDatabase): string {
  return name ?? (group === 0 ? '(list of databases)' : `(number ${group})`);
}

function remarkOn({ last, damage, isUnusable }: KeptDatabase): string {
  if (isUnusable) return `CANNOT BE USED: ${damage}`;
  if (damage !== null) return `log entries may be missing: ${damage}`;
  return last.index === 0 ? 'this node has no copy: the database will be empty' : '';
}
