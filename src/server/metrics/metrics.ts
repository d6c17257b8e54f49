import { performance } from 'node:perf_hooks';

import { memoryBytes } from '../../base/system/memory.ts';
import { mountBytes } from '../../base/system/mount-memory.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import type { BackupCounts, DatabaseReport, NodeReport } from '../../database/requests/report.ts';
import { Exposition, type Sample } from './exposition.ts';
import type { ProcessMeasures } from './process-measures.ts';
import type { RequestMeasures } from './requests.ts';

/** The current load of the HTTP server. */
export interface ServerNumbers {
  readonly connections: number;
  readonly inFlight: number;
  /** Memory used by large request bodies. */
  readonly bodyBytes: number;
  /** Memory used by large responses that clients have not read yet. */
  readonly unreadBytes: number;
}

/** The data sources for `/metrics` and `/debug/vars`. */
export interface MonitoringSources {
  readonly version: string;
  readonly requests: RequestMeasures;
  readonly process: ProcessMeasures;
  readonly server: () => ServerNumbers;
  /** Returns null until the node is part of a cluster. */
  readonly node: () => NodeReport | null;
  readonly logs: () => NodeLogs | null;
  /** Returns null if automatic backups are not configured. */
  readonly backups: () => BackupCounts | null;
  /** Appends the metrics of an optional service, if this node runs one. */
  readonly writeMore?: ((out: Exposition) => void) | undefined;
}

/** Builds the `/metrics` response. */
export function metricsText(sources: MonitoringSources): string {
  const out = new Exposition();
  out.write('quorlite_build_info', [[{ version: sources.version, node: process.version }, 1]]);
  writeServer(out, sources);
  const node = sources.node();
  if (node !== null) {
    writeNode(out, node);
    writeCluster(out, node);
    writeDatabases(out, node.awake);
  }
  writeBackups(out, sources.backups());
  sources.writeMore?.(out);
  writeProcess(out, sources);
  return out.text;
}

function writeServer(out: Exposition, { requests, server }: MonitoringSources): void {
  const { connections, inFlight, bodyBytes, unreadBytes } = server();
  out.histogram(
    'quorlite_http_request_duration_seconds',
    [...requests.routes].flatMap(([route, durations]) =>
      Object.entries(durations).map(([outcome, one]) => [{ route, outcome }, one] as const),
    ),
  );
  out.write(
    'quorlite_http_errors_total',
    requests.errors.map(({ status, code, count }) => [{ status, code }, count] as const),
  );
  out.write('quorlite_http_connections', connections);
  out.write('quorlite_http_connections_refused_total', requests.connectionsRefused);
  out.write('quorlite_http_requests_in_flight', inFlight);
  out.write('quorlite_http_body_bytes', bodyBytes);
  out.write('quorlite_http_untaken_answer_bytes', unreadBytes);
}

function writeNode(out: Exposition, node: NodeReport): void {
  const { measures } = node;
  out.histogram('quorlite_execution_duration_seconds', [
    [{ kind: 'read' }, measures.reads],
    [{ kind: 'write' }, measures.writes],
  ]);
  out.histogram('quorlite_commit_duration_seconds', [[{}, measures.commits]]);
  out.histogram('quorlite_journal_sync_duration_seconds', [[{}, node.syncs]]);
  out.write('quorlite_journal_bytes', node.journalBytes);
  out.write('quorlite_disk_free_bytes', node.diskFreeBytes);
  out.write('quorlite_disk_keep_free_bytes', node.keepFreeBytes);
  out.write('quorlite_disk_low', Number(node.diskLow));
  out.write('quorlite_disk_sick', Number(node.diskSick));
  out.write('quorlite_disk_wait_seconds', node.syncWaitedMs / 1000);
  out.write('quorlite_processor_starved', Number(node.starved));
  out.write('quorlite_checkpoints_total', measures.checkpoints);
  out.write('quorlite_log_compactions_total', measures.compactions);
  out.write('quorlite_threads', node.threads);
  const memory = Object.entries(node.memory);
  out.write(
    'quorlite_write_memory_bytes',
    memory.map(([kind, { bytes }]) => [{ kind }, bytes]),
  );
  out.write(
    'quorlite_write_memory_peak_bytes',
    memory.map(([kind, { peakBytes }]) => [{ kind }, peakBytes]),
  );
  out.write('quorlite_databases', [
    [{ state: 'awake' }, node.databasesAwake],
    [{ state: 'asleep' }, node.databases - node.databasesAwake],
  ]);
}

function writeCluster(out: Exposition, node: NodeReport): void {
  const { measures } = node;
  out.write('quorlite_members', node.members);
  out.write('quorlite_members_connected', node.connected);
  out.write(
    'quorlite_identity_problem',
    node.identityProblems.map(({ kind, subject }) => [{ kind, subject }, 1] as const),
  );
  out.write('quorlite_calls_waiting', node.calls);
  out.write('quorlite_snapshots_sent_total', measures.snapshotsSent);
  out.write('quorlite_snapshots_installed_total', measures.copiesInstalled);
  out.write(
    'quorlite_chain_reads_total',
    Object.entries(measures.chainReads).map(([version, count]) => [{ version }, count] as const),
  );
  out.write('quorlite_chain_version_queries_total', measures.versionQueries);
  out.write(
    'quorlite_chain_members_missing',
    node.chains.map(({ name, missing }) => [{ database: name }, missing]),
  );
  out.write(
    'quorlite_database_copy_missing',
    node.lacking.map((name) => [{ database: name }, 1]),
  );
}

function writeDatabases(out: Exposition, databases: readonly DatabaseReport[]): void {
  const each = (value: (database: DatabaseReport) => number): readonly Sample[] =>
    databases.map((database) => [{ database: database.name }, value(database)]);
  out.write(
    'quorlite_database_bytes',
    databases.flatMap(({ name, bytes }) => (bytes === null ? [] : [[{ database: name }, bytes]])),
  );
  out.write(
    'quorlite_raft_role',
    databases.map(({ name, role }) => [{ database: name, role }, 1]),
  );
  out.write(
    'quorlite_raft_has_leader',
    each(({ hasLeader }) => Number(hasLeader)),
  );
  const gauges = [
    ['raft_term', 'term'],
    ['raft_last_index', 'lastIndex'],
    ['raft_commit_index', 'commitIndex'],
    ['raft_applied_index', 'appliedIndex'],
    ['log_bytes', 'logBytes'],
    ['writes_waiting', 'writesWaiting'],
    ['requests_waiting', 'requestsWaiting'],
  ] as const;
  for (const [name, key] of gauges)
    out.write(
      `quorlite_${name}`,
      each((database) => database[key]),
    );
  out.write(
    'quorlite_raft_elections_total',
    each(({ elections }) => elections),
  );
  out.write(
    'quorlite_raft_leader_changes_total',
    each(({ leaderChanges }) => leaderChanges),
  );
  out.write(
    'quorlite_replication_lag_entries',
    databases.flatMap(({ name, behind }) =>
      behind.map(({ member, entries }) => [{ database: name, member }, entries] as const),
    ),
  );
}

function writeBackups(out: Exposition, backups: BackupCounts | null): void {
  out.write(
    'quorlite_backups_total',
    backups === null
      ? []
      : [
          [{ outcome: 'stored' }, backups.stored],
          [{ outcome: 'failed' }, backups.failed],
          [{ outcome: 'unchanged' }, backups.unchanged + backups.known],
        ],
  );
  const databases = backups?.databases ?? [];
  out.write(
    'quorlite_backup_failing',
    databases.map(({ name, isFailing }) => [{ database: name }, Number(isFailing)]),
  );
  out.write(
    'quorlite_backup_good_time_seconds',
    databases.flatMap(({ name, goodMs }) =>
      goodMs === undefined ? [] : [[{ database: name }, goodMs / 1000]],
    ),
  );
}

function writeProcess(out: Exposition, { process: measures }: MonitoringSources): void {
  const { rss, heapTotal, heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  out.write('process_cpu_seconds_total', (user + system) / 1e6);
  out.write('process_resident_memory_bytes', rss);
  out.write('quorlite_memory_budget_bytes', memoryBytes());
  out.write('quorlite_mount_memory_bytes', mountBytes());
  out.write('process_start_time_seconds', performance.timeOrigin / 1000);
  out.write('nodejs_heap_size_total_bytes', heapTotal);
  out.write('nodejs_heap_size_used_bytes', heapUsed);
  out.write('nodejs_external_memory_bytes', external);
  out.histogram('nodejs_eventloop_delay_seconds', [[{}, measures.delays]]);
  out.write(
    'nodejs_eventloop_active_seconds_total',
    performance.eventLoopUtilization().active / 1000,
  );
  out.histogram(
    'nodejs_gc_duration_seconds',
    [...measures.collections].map(([kind, one]) => [{ kind }, one]),
  );
}
