import type { ProxyCounts } from '../../application/proxy/exchange.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the application's proxy. `counts` is null on a node without one. */
export function writeProxyMetrics(out: Exposition, counts: ProxyCounts | null): void {
  out.write('quorlite_proxy_open_connections', counts?.open ?? []);
  out.write('quorlite_proxy_waiting_connections', counts?.waiting ?? []);
  out.write(
    'quorlite_proxy_connections_total',
    Object.entries(counts?.outcomes ?? {}).map(([outcome, count]) => [{ outcome }, count]),
  );
  out.write(
    'quorlite_proxy_bytes_total',
    Object.entries(counts?.bytesFrom ?? {}).map(([from, count]) => [{ from }, count]),
  );
}
