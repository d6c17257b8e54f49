// Chooses the next part of a table to scan, and deals with what the scan finds.

import type { FileReplica } from './replica.ts';
import { BATCH } from './rows/outbox.ts';
import { scan, type Scanned } from './rows/scan.ts';
import type { Table } from './rows/table.ts';
import { needOf } from './rows/writes.ts';
import { saveTracked } from './schema/tracked.ts';
import type { Upkept } from './upkeep.ts';

/** Scans one batch of rows. `rowsMax` is the size of the largest transaction that is sent whole. */
export async function scanNext(
  replicator: Upkept,
  rowsMax: number,
): Promise<'idle' | 'busy' | 'lacks-rows'> {
  const { replica, options } = replicator;
  const { scans, tables, outbox, role, file } = replica;
  const [table] = [...tables.values()]
    .filter(({ tracked }) => scans.has(tracked.slot))
    .sort((a, b) => rankOf(b) - rankOf(a));
  const position = scans.get(table?.tracked.slot ?? 0);
  if (table === undefined || position === undefined || !replicator.isReady) return 'idle';
  // The writer sends nothing of a migration before its scans have ended, unless it is very large.
  const backlogMax = role === 'writer' ? rowsMax + BATCH.rows : BATCH.rows;
  if (replicator.incomplete.length > 0 || outbox.backlog.rows > backlogMax) return 'idle';
  if (!replica.checkSchema()) return 'busy';
  const { tracked } = table;
  const scanned = scan(file, table, position);
  if (role === 'standby' && scanned.suspects.length > 0) {
    replica.suspect(table);
    return 'busy';
  }
  if (role !== 'standby' && hasFindings(replica, table, { ...scanned, rowsMax })) {
    const isDone = await correct(replica, table, scanned);
    if (tracked.missingRows === 'found') return 'lacks-rows';
    if (!isDone || !replica.isAgreed) return 'busy';
  }
  if (scanned.keyless > 0)
    options.warn(
      `Table ${tracked.object.name} has rows whose primary key is NULL. They are not replicated`,
      'sidecar-loss',
    );
  if (scanned.next === null) scans.delete(tracked.slot);
  else scans.set(tracked.slot, scanned.next);
  return 'busy';
}

/** Other nodes may be waiting for the rows of the table that was migrated last. */
function rankOf({ revision: { number, object } }: Table): number {
  return number > object ? number : 0;
}

/** Whether a batch needs a write to the file. A suspect may only have an entry in the log. */
function hasFindings(
  replica: FileReplica,
  table: Table,
  { suspects, next, rowsMax }: Scanned & { readonly rowsMax: number },
): boolean {
  const { hasOwnRows, needsResend, missingRows, copied } = table.tracked;
  const isMarked = hasOwnRows || needsResend || missingRows !== 'none' || copied !== undefined;
  if (next === null && isMarked) return true;
  if (suspects.length === 0) return false;
  let isFound = true;
  replica.readAhead(rowsMax, () => {
    isFound = suspects.some(
      (key) => needOf(table, table.version(key), table.read(key)) !== 'nothing',
    );
  });
  return isFound;
}

function correct(
  replica: FileReplica,
  table: Table,
  { suspects, next }: Scanned,
): Promise<boolean> {
  const { tracked } = table;
  return replica.merge((merge) => {
    if (!suspects.every((key) => merge.writes.correct(table, key))) tracked.missingRows = 'found';
    else if (next === null) {
      Object.assign(tracked, { hasOwnRows: false, needsResend: false, missingRows: 'none' });
      delete tracked.copied;
    }
    saveTracked(replica.file, tracked);
  });
}
