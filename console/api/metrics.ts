/** Turns the counters of `/metrics` into rates and percentiles. */

/** One reading of `/metrics`. Each key of `values` is a metric name followed by its labels. */
export interface Scrape {
  readonly seconds: number;
  readonly values: ReadonlyMap<string, number>;
}

/**
 * One point of a plot: the rates and latencies between two readings of `/metrics`. The latencies
 * are null if there were no requests in that interval.
 */
export interface Point {
  readonly seconds: number;
  readonly requests: number;
  readonly executions: number;
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
}

/**
 * Matches the latency histogram buckets of the SQL routes. Other routes are left out, so that the
 * console's own polling does not show up in the plots.
 */
const SQL_BUCKET = new RegExp(
  '^quorlite_http_request_duration_seconds_bucket\\{' +
    'route="/(?:db/(?:query|execute|request)|v\\d/\\w+)".*le="([^"]+)"',
);

/** Parses Prometheus's text format. */
export function parseMetrics(text: string, seconds: number): Scrape {
  const lines = [...text.matchAll(/^(\w.*) (\S+)$/gm)];
  return { seconds, values: new Map(lines.map(([, name = '', value]) => [name, Number(value)])) };
}

/**
 * Computes the rates per second and the latency percentiles between two readings. Each percentile
 * is rounded up to the upper bound of its histogram bucket.
 */
export function pointBetween(before: Scrape, after: Scrape): Point {
  const buckets = new Map<number, number>();
  let executions = 0;
  for (const [name, value] of after.values) {
    const old = before.values.get(name);
    // Avoid a negative difference when the node has restarted and its counters were reset.
    const added = Math.max(0, value - (old ?? 0));
    if (name.startsWith('quorlite_execution_duration_seconds_count')) executions += added;
    const bound = SQL_BUCKET.exec(name)?.[1];
    if (bound === undefined) continue;
    const ms = bound === '+Inf' ? Infinity : Number(bound) * 1000;
    buckets.set(ms, (buckets.get(ms) ?? 0) + added);
  }
  const total = buckets.get(Infinity) ?? 0;
  buckets.delete(Infinity);
  const percentile = (share: number): number | null => {
    if (total === 0) return null;
    return (
      [...buckets].find(([, count]) => count >= total * share)?.[0] ?? Math.max(...buckets.keys())
    );
  };
  const elapsed = after.seconds - before.seconds;
  return {
    seconds: after.seconds,
    requests: total / elapsed,
    executions: executions / elapsed,
    medianMs: percentile(0.5),
    p99Ms: percentile(0.99),
  };
}
