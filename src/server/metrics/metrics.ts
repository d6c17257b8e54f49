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
  /** Returns null if automatic backups are not configured. */
  readonly backups: () => BackupCounts | null;
  /** Appends the metrics of an optional service, if this node runs one. */
  readonly writeMore?: ((out: Exposition) => void) | undefined;
}

/** Builds the `/metrics` response. docs/monitoring.md must list the same metrics. */
export function metricsText(sources: MonitoringSources): string {
  const out = new Exposition();
  out.gauge('quorlite_build_info', 'Always 1; the labels give the Quorlite and Node.js versions.', [
    [{ version: sources.version, node: process.version }, 1],
  ]);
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
    'Duration of HTTP requests, by route and by outcome: ok, refused (4xx), failed.',
    [...requests.routes].flatMap(([route, durations]) =>
      Object.entries(durations).map(([outcome, one]) => [{ route, outcome }, one] as const),
    ),
  );
  out.counter(
    'quorlite_http_errors_total',
    'Error responses, by status and by the code in X-QUORLITE-ERROR.',
    requests.errors.map(({ status, code, count }) => [{ status, code }, count] as const),
  );
  out.gauge('quorlite_http_connections', 'Open client connections.', connections);
  out.counter(
    'quorlite_http_connections_refused_total',
    'Connections rejected because of the connection limit.',
    requests.connectionsRefused,
  );
  out.gauge('quorlite_http_requests_in_flight', 'Database requests in progress.', inFlight);
  out.gauge('quorlite_http_body_bytes', 'Memory used by large request bodies.', bodyBytes);
  out.gauge(
    'quorlite_http_untaken_answer_bytes',
    'Size of large responses that clients have not read yet.',
    unreadBytes,
  );
}

function writeNode(out: Exposition, node: NodeReport): void {
  const { measures } = node;
  out.histogram(
    'quorlite_execution_duration_seconds',
    'Time that SQLite took to execute requests on this node, by kind: read, write.',
    [
      [{ kind: 'read' }, measures.reads],
      [{ kind: 'write' }, measures.writes],
    ],
  );
  out.histogram(
    'quorlite_commit_duration_seconds',
    'Time from appending an entry on the leader until it is committed and applied.',
    [[{}, measures.commits]],
  );
  out.histogram('quorlite_journal_sync_duration_seconds', 'Time to sync the journal to disk.', [
    [{}, node.syncs],
  ]);
  out.gauge('quorlite_journal_bytes', 'Size of the journal files.', node.journalBytes);
  out.gauge('quorlite_disk_free_bytes', 'Free space for the data directory.', node.diskFreeBytes);
  out.gauge(
    'quorlite_disk_low',
    '1 while writes are refused because the disk is full.',
    Number(node.diskLow),
  );
  out.gauge(
    'quorlite_disk_sick',
    '1 while the disk hangs or is far slower than those of the other nodes.',
    Number(node.diskSick),
  );
  out.gauge(
    'quorlite_disk_wait_seconds',
    'How long the pending sync of the disk has taken.',
    node.syncWaitedMs / 1000,
  );
  out.counter(
    'quorlite_checkpoints_total',
    'Checkpoints, which write recent changes to the database file.',
    measures.checkpoints,
  );
  out.counter(
    'quorlite_log_compactions_total',
    'Checkpoints that removed old log entries.',
    measures.compactions,
  );
  out.gauge('quorlite_threads', 'Worker threads for backups and long-running SQL.', node.threads);
  out.gauge('quorlite_databases', 'Databases, by state: awake (in memory), asleep (unloaded).', [
    [{ state: 'awake' }, node.databasesAwake],
    [{ state: 'asleep' }, node.databases - node.databasesAwake],
  ]);
}

function writeCluster(out: Exposition, node: NodeReport): void {
  const { measures } = node;
  out.gauge('quorlite_members', 'Nodes in the cluster, including this node.', node.members);
  out.gauge(
    'quorlite_members_connected',
    'Other nodes that this one is connected to.',
    node.connected,
  );
  out.gauge(
    'quorlite_identity_problem',
    '1 for each sign of a second cluster or a restored disk, by kind and subject.',
    node.identityProblems.map(({ kind, subject }) => [{ kind, subject }, 1] as const),
  );
  out.gauge('quorlite_calls_waiting', 'Pending requests to other nodes.', node.calls);
  out.counter(
    'quorlite_snapshots_sent_total',
    'Database snapshots sent to other nodes.',
    measures.snapshotsSent,
  );
  out.counter(
    'quorlite_snapshots_installed_total',
    'Database snapshots installed from other nodes.',
    measures.copiesInstalled,
  );
  out.counter(
    'quorlite_chain_reads_total',
    'Strongly consistent reads in a replication chain. A clean read is answered at once. ' +
      'A dirty read first asks the last node of the chain which data version is committed.',
    Object.entries(measures.chainReads).map(([version, count]) => [{ version }, count] as const),
  );
  out.counter(
    'quorlite_chain_version_queries_total',
    'Requests for the committed data version, sent to the last node of a replication chain.',
    measures.versionQueries,
  );
  out.gauge(
    'quorlite_chain_members_missing',
    'Nodes that should be in the replication chain, but are absent or unreachable from this node.',
    node.chains.map(({ name, missing }) => [{ database: name }, missing]),
  );
  out.gauge(
    'quorlite_database_copy_missing',
    '1 for each database of which another node has log entries that this node still lacks.',
    node.lacking.map((name) => [{ database: name }, 1]),
  );
}

function writeDatabases(out: Exposition, databases: readonly DatabaseReport[]): void {
  const each = (value: (database: DatabaseReport) => number): readonly Sample[] =>
    databases.map((database) => [{ database: database.name }, value(database)]);
  out.gauge(
    'quorlite_database_bytes',
    'Size of a database.',
    databases.flatMap(({ name, bytes }) => (bytes === null ? [] : [[{ database: name }, bytes]])),
  );
  out.gauge(
    'quorlite_raft_role',
    'Always 1; the label says which role this node has.',
    databases.map(({ name, role }) => [{ database: name, role }, 1]),
  );
  out.gauge(
    'quorlite_raft_has_leader',
    '1 while this node knows a leader.',
    each(({ hasLeader }) => Number(hasLeader)),
  );
  const gauges = [
    ['raft_term', 'Current Raft term.', 'term'],
    ['raft_last_index', 'Index of the last log entry.', 'lastIndex'],
    ['raft_commit_index', 'Index of the last committed log entry.', 'commitIndex'],
    ['raft_applied_index', 'Index of the last log entry visible to reads.', 'appliedIndex'],
    ['log_bytes', 'Size of the log entries held in memory.', 'logBytes'],
    [
      'writes_waiting',
      'Writes that are queued, executing, or waiting for replication.',
      'writesWaiting',
    ],
    [
      'requests_waiting',
      'Requests waiting until a leader is known or a log entry is applied.',
      'requestsWaiting',
    ],
  ] as const;
  for (const [name, help, key] of gauges) {
    out.gauge(
      `quorlite_${name}`,
      help,
      each((database) => database[key]),
    );
  }
  out.counter(
    'quorlite_raft_elections_total',
    'Elections in which this node was a candidate.',
    each(({ elections }) => elections),
  );
  out.counter(
    'quorlite_raft_leader_changes_total',
    'Leader changes seen by this node.',
    each(({ leaderChanges }) => leaderChanges),
  );
  out.gauge(
    'quorlite_replication_lag_entries',
    'Log entries that a member does not have yet; reported only by the leader.',
    databases.flatMap(({ name, behind }) =>
      behind.map(({ member, entries }) => [{ database: name, member }, entries] as const),
    ),
  );
}

function writeBackups(out: Exposition, backups: BackupCounts | null): void {
  out.counter(
    'quorlite_backups_total',
    'Automatic backups by outcome: stored, failed, unchanged (skipped because nothing changed).',
    backups === null
      ? []
      : [
          [{ outcome: 'stored' }, backups.stored],
          [{ outcome: 'failed' }, backups.failed],
          [{ outcome: 'unchanged' }, backups.unchanged + backups.known],
        ],
  );
  const databases = backups?.databases ?? [];
  out.gauge(
    'quorlite_backup_failing',
    '1 while the last automatic backup of a database has failed.',
    databases.map(({ name, isFailing }) => [{ database: name }, Number(isFailing)]),
  );
  out.gauge(
    'quorlite_backup_good_time_seconds',
    'When the backup of a database was last stored or found current, in seconds since 1970.',
    databases.flatMap(({ name, goodMs }) =>
      goodMs === undefined ? [] : [[{ database: name }, goodMs / 1000]],
    ),
  );
}

function writeProcess(out: Exposition, { process: measures }: MonitoringSources): void {
  const { rss, heapTotal, heapUsed, external } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  out.counter('process_cpu_seconds_total', 'CPU time used by the process.', (user + system) / 1e6);
  out.gauge('process_resident_memory_bytes', 'Resident memory.', rss);
  out.gauge(
    'process_start_time_seconds',
    'Start time of the process, in seconds since 1970.',
    performance.timeOrigin / 1000,
  );
  out.gauge('nodejs_heap_size_total_bytes', 'Total JavaScript heap size.', heapTotal);
  out.gauge('nodejs_heap_size_used_bytes', 'JavaScript heap in use.', heapUsed);
  out.gauge('nodejs_external_memory_bytes', 'Memory outside the JavaScript heap.', external);
  out.histogram(
    'nodejs_eventloop_delay_seconds',
    'Event loop delay, sampled every 100 ms, or as rarely as every 2 s when idle.',
    [[{}, measures.delays]],
  );
  out.counter(
    'nodejs_eventloop_active_seconds_total',
    'Time that the event loop was busy.',
    performance.eventLoopUtilization().active / 1000,
  );
  out.histogram(
    'nodejs_gc_duration_seconds',
    'Duration of garbage collections, by kind: minor, major, incremental, weakcb.',
    [...measures.collections].map(([kind, one]) => [{ kind }, one]),
  );
}
