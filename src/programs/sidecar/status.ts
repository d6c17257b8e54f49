import type { Choices } from './cluster/choices.ts';
import { CONFLICTS } from './file/layout.ts';
import type { FileReplica } from './replica.ts';
import type { Replicator } from './replicator.ts';
import { LANES } from './rows/keys.ts';
import type { Table } from './rows/table.ts';
import { keyColumns } from './schema/columns.ts';
import { listsMigrations } from './schema/objects.ts';
import type { Tracked } from './schema/tracked.ts';

/** The reason in `local` that is a problem. The others are by design, or follow from a stop. */
export const NO_KEY = 'the table has no primary key. Re-create it with a primary key';

/** The section `sidecar` of `/status`; docs/reference/sidecar.md explains the fields. */
export interface SidecarStatus {
  readonly state: 'starting' | 'repairing' | 'copying' | 'scanning' | 'replicating';
  /** `peer` if all nodes write. */
  readonly role: 'peer' | 'active' | 'standby' | '';
  readonly error: string;
  readonly tables: readonly string[];
  readonly stopped: Readonly<Record<string, string>>;
  readonly local: Readonly<Record<string, string>>;
  readonly unprotected: Readonly<Record<string, string>>;
  readonly orphans: Readonly<Record<string, number>>;
  readonly keys: Choices['keys'] | '';
  readonly drops: Choices['drops'] | '';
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
  role: '',
  error: '',
  tables: [],
  stopped: {},
  local: {},
  unprotected: {},
  orphans: {},
  keys: '',
  drops: '',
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
  const state = stateOf(replicator);
  replica.isRepaired &&= state !== 'replicating';
  return {
    state: replica.isRepaired ? 'repairing' : state,
    role: roleOf(replicator),
    error: '',
    tables: [...replica.tables.values()].map(({ revision }) => revision.name),
    stopped: reasons(({ stopped }) => stopped),
    local: reasons((one) => whyLocal(one, replica)),
    unprotected: Object.fromEntries(
      [...replica.tables.values()].flatMap((table) => {
        const reason = whyUnprotected(table, replicator);
        return reason === null ? [] : [[table.revision.name, reason]];
      }),
    ),
    orphans: replicator.upkeep.orphans,
    ...(replica.tracked.length > 0 || replicator.isReady
      ? replicator.settings.choices
      : { keys: '', drops: '' }),
    applied,
    pending_rows: logged.rows + unsent.rows,
    lag_ms: sinceMs === 0 ? 0 : Math.max(0, Math.round(replica.file.clock.calendar() - sinceMs)),
    delay_ms: counts.delayMs,
    sent_rows: counts.sent,
    received_rows: counts.received,
    conflicts: replica.file.number(`SELECT count(*) FROM ${CONFLICTS}`),
  };
}

function roleOf({ applied, replica, succession }: Replicator): SidecarStatus['role'] {
  if (succession.term !== null) return 'active';
  if (replica.role !== 'peer') return 'standby';
  return applied.length === 0 ? '' : 'peer';
}

function stateOf({ isReady, incomplete, replica, succession }: Replicator): SidecarStatus['state'] {
  if (!isReady) return 'starting';
  if (incomplete.length > 0 || (replica.role === 'standby' && !succession.isLevel))
    return 'copying';
  return replica.isScanning ? 'scanning' : 'replicating';
}

function whyUnprotected(table: Table, { settings, replica, options }: Replicator): string | null {
  if (!table.generatesKeys || replica.role !== 'peer' || options.hasCommand) return null;
  if (!table.hasCounter)
    return (
      'Its INTEGER PRIMARY KEY lacks AUTOINCREMENT. Add that in a migration, ' +
      'or let the application choose keys that differ between nodes'
    );
  if (settings.choices.keys === 'plain')
    return (
      'The cluster has --keys plain. If the application can use 64-bit keys, ' +
      'restart one sidecar with --keys blocks'
    );
  if (settings.lane !== null) return null;
  return (
    `Only ${LANES} nodes can have keys of their own. ` +
    `Insert on other nodes, or remove a member and restart this sidecar`
  );
}

function whyLocal(
  { object, columns, stopped, slot }: Tracked,
  { tracked, tables }: FileReplica,
): string | null {
  if (stopped !== null) return null;
  const isRunning = [...tables.values()].some((table) => table.tracked.slot === slot);
  if (
    listsMigrations(object.name) &&
    object.kind === 'table' &&
    !isRunning &&
    tracked.some((one) => one.stopped !== null)
  )
    return 'it lists migrations, and waits until nothing is stopped';
  if (object.kind === 'virtual')
    return 'virtual tables are not replicated. Use triggers to fill the table on each node';
  if (object.kind !== 'table' || keyColumns(columns).length > 0) return null;
  return NO_KEY;
}
