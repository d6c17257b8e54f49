import type { MonitoringSources } from './metrics.ts';

/** Maps rqlite's request counter names to routes. */
const REQUESTS = {
  executions: '/db/execute',
  queries: '/db/query',
  requests: '/db/request',
  backups: '/db/backup',
  loads: '/db/load',
  boot: '/boot',
  sql_analyze: '/db/sql',
  user_snapshots: '/snapshot',
  user_reaps: '/reap',
  num_readyz: '/readyz',
  num_status: '/status',
} as const;

/** Builds the `/debug/vars` document, with those of rqlite's counters that apply to quorlite. */
export function variablesOf(sources: MonitoringSources): Readonly<Record<string, unknown>> {
  const { requests } = sources;
  const node = sources.node();
  const backups = sources.backups();
  const { rss, heapTotal, heapUsed } = process.memoryUsage();
  const http = Object.entries(REQUESTS).map(([name, route]) => [name, requests.count(route)]);
  return {
    // Omit the command-line arguments, which may contain passwords.
    cmdline: process.argv.slice(0, 2),
    memstats: { Alloc: heapUsed, HeapAlloc: heapUsed, HeapSys: heapTotal, Sys: rss },
    http: Object.fromEntries(http),
    cluster: {
      num_join_req: node?.measures.joins ?? 0,
      num_client_force_new_conn: node?.renewals ?? 0,
    },
    store: {
      num_snapshots: node?.measures.compactions ?? 0,
      // rqlite has no catalog, so a node that joins it restores one snapshot.
      num_restores: node?.measures.dataCopiesInstalled ?? 0,
      // Always 0: at startup a node reuses its database instead of restoring a snapshot.
      num_restores_start: 0,
      num_restores_start_skipped: node?.hadData === true ? 1 : 0,
      num_ignored_joins: node?.measures.joinsOfMembers ?? 0,
      num_removed_before_joins: node?.measures.joinsWithNewAddress ?? 0,
    },
    uploader: {
      num_uploads_ok: backups?.stored ?? 0,
      num_uploads_fail: backups?.failed ?? 0,
      num_uploads_skipped: backups?.unchanged ?? 0,
      num_uploads_skipped_id: backups?.known ?? 0,
    },
  };
}
