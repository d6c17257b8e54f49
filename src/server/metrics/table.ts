/**
 * All metrics. `/metrics` writes them, `doctor` reads them, and docs/reference/metrics.md lists
 * them.
 */

/** The name of a metric of one of the kinds `Kind`. */
export type MetricName<Kind = 'counter' | 'gauge' | 'histogram'> = {
  [Name in keyof typeof METRICS]: (typeof METRICS)[Name][0] extends Kind ? Name : never;
}[keyof typeof METRICS];

/** The kind and the meaning of each metric. */
export const METRICS = {
  quorlite_build_info: ['gauge', 'Always 1; the labels give the Quorlite and Node.js versions.'],
  quorlite_problems: ['gauge', 'Problems that the operator should act on, by kind and level.'],
  quorlite_http_request_duration_seconds: [
    'histogram',
    'Duration of HTTP requests, by route and by outcome: ok, refused (4xx), failed.',
  ],
  quorlite_http_errors_total: [
    'counter',
    'Error responses, by status and by the code in X-QUORLITE-ERROR.',
  ],
  quorlite_http_connections: ['gauge', 'Open client connections.'],
  quorlite_http_connections_refused_total: [
    'counter',
    'Connections rejected because of the connection limit.',
  ],
  quorlite_http_requests_in_flight: ['gauge', 'Database requests in progress.'],
  quorlite_http_body_bytes: ['gauge', 'Memory used by large request bodies.'],
  quorlite_http_untaken_answer_bytes: [
    'gauge',
    'Size of large responses that clients have not read yet.',
  ],
  quorlite_execution_duration_seconds: [
    'histogram',
    'Time that SQLite took to execute requests on this node, by kind: read, write.',
  ],
  quorlite_commit_duration_seconds: [
    'histogram',
    'Time from appending an entry on the leader until it is committed and applied.',
  ],
  quorlite_journal_sync_duration_seconds: ['histogram', 'Time to sync the journal to disk.'],
  quorlite_journal_bytes: ['gauge', 'Size of the journal files.'],
  quorlite_disk_free_bytes: ['gauge', 'Free space for the data directory.'],
  quorlite_disk_keep_free_bytes: ['gauge', 'The free space that --keep-free asks for, or 0.'],
  quorlite_disk_low: ['gauge', '1 while writes are refused because the disk is full.'],
  quorlite_disk_sick: [
    'gauge',
    '1 while the disk hangs or is far slower than those of the other nodes.',
  ],
  quorlite_disk_wait_seconds: ['gauge', 'How long the pending sync of the disk has taken.'],
  quorlite_processor_starved: [
    'gauge',
    '1 while the node gets too little processor time for its election timeout.',
  ],
  quorlite_checkpoints_total: [
    'counter',
    'Checkpoints, which write recent changes to the database file.',
  ],
  quorlite_log_compactions_total: ['counter', 'Checkpoints that removed old log entries.'],
  quorlite_threads: ['gauge', 'Worker threads for backups and long-running SQL.'],
  quorlite_databases: ['gauge', 'Databases, by state: awake (in memory), asleep (unloaded).'],
  quorlite_members: ['gauge', 'Nodes in the cluster, including this node.'],
  quorlite_members_connected: ['gauge', 'Other nodes that this one is connected to.'],
  quorlite_identity_problem: [
    'gauge',
    '1 for each sign of a second cluster or a restored disk, by kind and subject.',
  ],
  quorlite_calls_waiting: ['gauge', 'Pending requests to other nodes.'],
  quorlite_snapshots_sent_total: ['counter', 'Database snapshots sent to other nodes.'],
  quorlite_snapshots_installed_total: ['counter', 'Database snapshots installed from other nodes.'],
  quorlite_chain_reads_total: [
    'counter',
    'Strong reads in a chain: clean ones answer at once, dirty ones first ask its last node.',
  ],
  quorlite_chain_version_queries_total: [
    'counter',
    'Requests for the committed data version, sent to the last node of a replication chain.',
  ],
  quorlite_chain_members_missing: [
    'gauge',
    'Nodes that should be in the replication chain, but are absent or unreachable from this node.',
  ],
  quorlite_database_copy_missing: [
    'gauge',
    '1 for each database of which another node has log entries that this node still lacks.',
  ],
  quorlite_database_bytes: ['gauge', 'Size of a database.'],
  quorlite_raft_role: ['gauge', 'Always 1; the label says which role this node has.'],
  quorlite_raft_has_leader: ['gauge', '1 while this node knows a leader.'],
  quorlite_raft_term: ['gauge', 'Current Raft term.'],
  quorlite_raft_last_index: ['gauge', 'Index of the last log entry.'],
  quorlite_raft_commit_index: ['gauge', 'Index of the last committed log entry.'],
  quorlite_raft_applied_index: ['gauge', 'Index of the last log entry visible to reads.'],
  quorlite_log_bytes: ['gauge', 'Size of the log entries, in memory or only in the journal.'],
  quorlite_writes_waiting: [
    'gauge',
    'Writes that are queued, executing, or waiting for replication.',
  ],
  quorlite_requests_waiting: [
    'gauge',
    'Requests waiting until a leader is known or a log entry is applied.',
  ],
  quorlite_raft_elections_total: ['counter', 'Elections in which this node was a candidate.'],
  quorlite_raft_leader_changes_total: ['counter', 'Leader changes seen by this node.'],
  quorlite_replication_lag_entries: [
    'gauge',
    'Log entries that a member does not have yet; reported only by the leader.',
  ],
  quorlite_backups_total: [
    'counter',
    'Automatic backups by outcome: stored, failed, unchanged (skipped because nothing changed).',
  ],
  quorlite_backup_failing: ['gauge', '1 while the last automatic backup of a database has failed.'],
  quorlite_backup_good_time_seconds: [
    'gauge',
    'When the backup of a database was last stored or found current, in seconds since 1970.',
  ],
  quorlite_sink_sent_total: ['counter', 'Messages that the receiver of a sink has accepted.'],
  quorlite_sink_failures_total: ['counter', 'Failed attempts to send changes to a sink.'],
  quorlite_sink_lost_total: [
    'counter',
    'Times that a sink skipped changes, or sent a change without its values.',
  ],
  quorlite_sink_failing: [
    'gauge',
    '1 while the last attempt of a sink has failed; not reported by followers.',
  ],
  quorlite_sink_lag_seconds: [
    'gauge',
    'Age of the oldest change that a sink is sending, or how long it has waited for a leader.',
  ],
  quorlite_history_bytes: [
    'gauge',
    'Disk space that the earlier states of databases and volumes take.',
  ],
  quorlite_history_given_up_total: [
    'counter',
    'Times that history was deleted early: for its size limit, for free space, or after an error.',
  ],
  quorlite_archive_writer: ['gauge', '1 on the node that writes the archive.'],
  quorlite_archive_lag_seconds: [
    'gauge',
    'For how long the archive has lacked a write, a database, an object or its check.',
  ],
  quorlite_archive_failures_total: ['counter', 'Failed attempts to write the archive.'],
  quorlite_archive_gaps_total: [
    'counter',
    'Times that no node had the next entries for the archive.',
  ],
  quorlite_archive_losses_total: [
    'counter',
    'Times that the writer has found objects of the archive missing.',
  ],
  quorlite_archive_unshared_nodes: [
    'gauge',
    'Nodes that cannot read what the writer puts into the archive.',
  ],
  quorlite_background_waiting: [
    'gauge',
    'Databases with work that is due, by work: sinks, backup, archive, past.',
  ],
  quorlite_background_overdue: [
    'gauge',
    'Databases whose work has waited for over a minute; a backup, also for over its interval.',
  ],
  quorlite_background_lag_seconds: [
    'gauge',
    'The longest time that the work of a database has been due without a success.',
  ],
  quorlite_scrub_pass_age_seconds: [
    'gauge',
    'Time since the background check last ended a pass over all files. Missing before the first.',
  ],
  quorlite_scrub_read_bytes_total: ['counter', 'Bytes that the background check has read.'],
  quorlite_scrub_repairs_total: ['counter', 'Files that the background check has repaired.'],
  quorlite_scrub_damaged: [
    'gauge',
    'Databases, volumes and histories with unrepaired damage, by state: lost, damaged, past.',
  ],
  quorlite_proxy_open_connections: [
    'gauge',
    'Connections in the proxy, from clients and from other nodes.',
  ],
  quorlite_proxy_waiting_connections: ['gauge', 'Clients that wait until the application serves.'],
  quorlite_proxy_connections_total: [
    'counter',
    "Connections of this node's clients, by what has become of them.",
  ],
  quorlite_proxy_bytes_total: [
    'counter',
    'Bytes that the proxy has read from clients and from the application.',
  ],
  quorlite_clock_offset_seconds: [
    'gauge',
    "How far this node's clock is ahead of the majority's, or without one of the furthest voter's.",
  ],
  quorlite_clock_steps_back_total: [
    'counter',
    "Times that the cluster's time has jumped back by more than five seconds.",
  ],
  quorlite_redundancy_databases: [
    'gauge',
    'Databases, volumes and the catalog, by how well they are protected.',
  ],
  quorlite_placement_databases: ['gauge', 'Databases with the setting copies.'],
  quorlite_placement_lacking: ['gauge', 'Databases with too few copies on reachable nodes.'],
  quorlite_placement_remaining: ['gauge', 'Databases that have yet to move.'],
  quorlite_placement_stuck: [
    'gauge',
    'Databases whose move makes no progress, or finds no node with room.',
  ],
  quorlite_unprotected_files: [
    'gauge',
    'Files of the application whose content the cluster does not have.',
  ],
  quorlite_hidden_volume_paths: [
    'gauge',
    'Paths of volumes at which another mount takes the writes.',
  ],
  quorlite_kubernetes_problems: [
    'gauge',
    'Problems that keep the CSI driver from serving or moving pods.',
  ],
  quorlite_application_serving: ['gauge', '1 if the application serves on this node.'],
  quorlite_application_standby_ready: [
    'gauge',
    '1 if this node stands by, and could take the application over.',
  ],
  quorlite_application_blocked: [
    'gauge',
    '1 if something would keep this node from starting the application.',
  ],
  quorlite_application_warnings: [
    'gauge',
    "Other programs at the application's ports, and options that differ from the active node's.",
  ],
  quorlite_application_stopped: ['gauge', '1 if an operator has stopped the application.'],
  quorlite_application_failures_total: [
    'counter',
    'Crashes, failed starts and failed health checks of the application on this node.',
  ],
  quorlite_volume_mounted: [
    'gauge',
    '1 on the node that has mounted a volume. Only that node reports its use, backlog and calls.',
  ],
  quorlite_volume_commands: [
    'gauge',
    'Commands of "volume mount" on this node, by state. A blocked one could not take over.',
  ],
  quorlite_volume_claim_info: [
    'gauge',
    'Always 1. The label `claim` has the NAMESPACE/CLAIM of a volume in Kubernetes.',
  ],
  quorlite_volume_holder_lost: [
    'gauge',
    '1 if the holder of an attached volume was lost, and no node has taken the volume since.',
  ],
  quorlite_volume_tied_to_host: [
    'gauge',
    '1 if a name or a lock in an attached volume has a host name that a failover changes.',
  ],
  quorlite_volume_used: [
    'gauge',
    'What a volume holds, by resource: bytes, files, databases, xattr_bytes, and size if limited.',
  ],
  quorlite_volume_limit: ['gauge', 'What a volume may hold, by resource.'],
  quorlite_volume_room_bytes: [
    'gauge',
    'Disk space left for the files of a volume, on the active node and on a majority.',
  ],
  quorlite_volume_lost_blobs: ['gauge', 'Blobs that this node has found damaged on all nodes.'],
  quorlite_volume_blob_repairs_total: [
    'counter',
    'Damaged or missing parts of blobs that this node has replaced from another copy.',
  ],
  quorlite_volume_backlog_bytes: [
    'gauge',
    'Changes of a volume that no majority has confirmed yet.',
  ],
  quorlite_volume_backlog_seconds: ['gauge', 'Age of the oldest transaction in that backlog.'],
  quorlite_volume_calls_total: [
    'counter',
    'File calls that the kernel has passed to a volume, by kind.',
  ],
  quorlite_volume_waits_total: [
    'counter',
    'Times that a call or an answer has waited for the node or a majority, by kind.',
  ],
  quorlite_volume_wait_seconds_total: ['counter', 'Duration of those waits, by kind.'],
  quorlite_volume_history_start_time_seconds: [
    'gauge',
    "The oldest moment of a volume in this node's history, in seconds since 1970.",
  ],
  quorlite_volume_open_to_all: [
    'gauge',
    '1 if every user of this machine can read and change a volume.',
  ],
  quorlite_certificate_expiry_timestamp_seconds: [
    'gauge',
    'When a certificate in use ends, by port and by kind: certificate, ca.',
  ],
  quorlite_cluster_secrets: ['gauge', 'Cluster secrets that this node accepts.'],
  process_cpu_seconds_total: ['counter', 'CPU time used by the process.'],
  process_resident_memory_bytes: ['gauge', 'Resident memory.'],
  quorlite_memory_budget_bytes: ['gauge', 'The memory budget of the node and its mounts.'],
  quorlite_write_memory_bytes: [
    'gauge',
    'Memory of all logs and of all recently changed pages, by kind.',
  ],
  quorlite_write_memory_peak_bytes: ['gauge', 'The most of that memory since the start, by kind.'],
  quorlite_mount_memory_bytes: ['gauge', 'Memory of all mount processes, without the program.'],
  process_start_time_seconds: ['gauge', 'Start time of the process, in seconds since 1970.'],
  nodejs_heap_size_total_bytes: ['gauge', 'Total JavaScript heap size.'],
  nodejs_heap_size_used_bytes: ['gauge', 'JavaScript heap in use.'],
  nodejs_external_memory_bytes: ['gauge', 'Memory outside the JavaScript heap.'],
  nodejs_eventloop_delay_seconds: [
    'histogram',
    'Event loop delay, sampled every 100 ms, or as rarely as every 2 s when idle.',
  ],
  nodejs_eventloop_active_seconds_total: ['counter', 'Time that the event loop was busy.'],
  nodejs_gc_duration_seconds: [
    'histogram',
    'Duration of garbage collections, by kind: minor, major, incremental, weakcb.',
  ],
  quorlite_sidecar_pending_rows: ['gauge', 'Local changes that the cluster has not acknowledged.'],
  quorlite_sidecar_lag_seconds: ['gauge', 'Age of the oldest unacknowledged change.'],
  quorlite_sidecar_delay_seconds: [
    'gauge',
    'Replication delay of the latest change received from another node.',
  ],
  quorlite_sidecar_failing: ['gauge', '1 if the last attempt to replicate failed, otherwise 0.'],
  quorlite_sidecar_stopped: ['gauge', 'Tables and other objects whose replication is stopped.'],
  quorlite_sidecar_conflicts: [
    'gauge',
    'Rows saved for manual review because of a write conflict or a replication failure.',
  ],
  quorlite_sidecar_orphans: ['gauge', 'References to rows that do not exist.'],
  quorlite_sidecar_unprotected: ['gauge', 'Tables in which two nodes can generate the same key.'],
  quorlite_sidecar_rows_total: ['counter', 'Rows sent to or received from the cluster.'],
} as const;
