import { CONFLICTS } from './file/layout.ts';
import type { Replicator } from './replicator.ts';
import { keyColumns } from './schema/columns.ts';
import type { Tracked } from './schema/tracked.ts';

/** The section `sidecar` of `/status`; docs/sidecar.md explains the fields. */
export interface SidecarStatus {
  readonly state: 'starting' | 'copying' | 'scanning' | 'replicating';
  readonly error: string;
  readonly tables: readonly string[];
  readonly stopped: Readonly<Record<string, string>>;
  readonly local: Readonly<Record<string, string>>;
  readonly applied: readonly number[];
  readonly pending_rows: number;
  readonly lag_ms: number;
  readonly delay_ms: number;
  readonly sent_rows: number;
  readonly received_rows: number;
  readonly conflicts: number;
}

/** The sidecar's status during startup, until it has installed the triggers that record changes. */
export const STARTING: SidecarStatus = {
  state: 'starting',
  error: '',
  tables: [],
  stopped: {},
  local: {},
  applied: [],
  pending_rows: 0,
  lag_ms: 0,
  delay_ms: 0,
  sent_rows: 0,
  received_rows: 0,
  conflicts: 0,
};

/** Returns the replicator's status. The caller fills in `error`. */
export function statusOf(replicator: Replicator): SidecarStatus {
  const { replica, counts, applied } = replicator;
  const [logged, unsent] = [replica.log.backlog, replica.outbox.backlog];
  const sinceMs = unsent.sinceMs || logged.sinceMs;
  const reasons = (why: (one: Tracked) => string | null): Record<string, string> =>
    Object.fromEntries(
      replica.tracked.flatMap((one) => {
        const reason = why(one);
        return reason === null ? [] : [[one.object.name, reason]];
      }),
    );
  return {
    state: stateOf(replicator),
    error: '',
    tables: [...replica.tables.values()].map(({ revision }) => revision.name),
    stopped: reasons(({ stopped }) => stopped),
    local: reasons(whyLocal),
    applied,
    pending_rows: logged.rows + unsent.rows,
    lag_ms: sinceMs === 0 ? 0 : Math.max(0, Date.now() - sinceMs),
    delay_ms: counts.delayMs,
    sent_rows: counts.sent,
    received_rows: counts.received,
    conflicts: replica.file.number(`SELECT count(*) FROM ${CONFLICTS}`),
  };
}

function stateOf({ isReady, incomplete, replica }: Replicator): SidecarStatus['state'] {
  if (!isReady) return 'starting';
  if (incomplete.length > 0) return 'copying';
  const isScanning = [...replica.tables.values()].some(({ tracked }) =>
    replica.scans.has(tracked.slot),
  );
  return isScanning ? 'scanning' : 'replicating';
}

function whyLocal({ object, columns, stopped }: Tracked): string | null {
  if (stopped !== null) return null;
  if (object.kind === 'virtual')
    return 'virtual tables are not replicated. Use triggers to fill the table on each node';
  if (object.kind !== 'table' || keyColumns(columns).length > 0) return null;
  return 'the table has no primary key. Re-create it with a primary key';
}
