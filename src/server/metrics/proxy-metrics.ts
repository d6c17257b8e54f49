import type { ProxyCounts } from '../../cluster/proxy/proxy.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the application's proxy. `counts` is null on a node without one. */
export function writeProxyMetrics(out: Exposition, counts: ProxyCounts | null): void {
  out.gauge(
    'quorlite_proxy_open_connections',
    'Connections in the proxy, from clients and from other nodes.',
    counts?.open ?? [],
  );
  out.gauge(
    'quorlite_proxy_waiting_connections',
    'Clients that wait until the application serves.',
    counts?.waiting ?? [],
  );
  out.counter(
    'quorlite_proxy_connections_total',
    "Connections of this node's clients, by what has become of them.",
    Object.entries(counts?.outcomes ?? {}).map(([outcome, count]) => [{ outcome }, count]),
  );
  out.counter(
    'quorlite_proxy_bytes_total',
    'Bytes that the proxy has read from clients and from the application.',
    Object.entries(counts?.bytesFrom ?? {}).map(([from, count]) => [{ from }, count]),
  );
}
