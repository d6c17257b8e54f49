/** Turns the counters of `/metrics` into rates and percentiles. */

/** The values at one moment, by name with labels. */
export interface Scrape {
  readonly seconds: number;
  readonly values: ReadonlyMap<string, number>;
}

/** The interval between two scrapes. Latencies are null if it had no requests. */
export interface Point {
  readonly seconds: number;
  readonly requests: number;
  readonly executions: number;
  readonly medianMs: number | null;
  readonly p99Ms: number | null;
}

/** Only SQL counts, so the console's own polling does not. */
const SQL_BUCKET = new RegExp(
  '^quorlite_http_request_duration_seconds_bucket\\{' +
    'route="/(?:db/(?:query|execute|request)|v\\d/\\w+)".*le="([^"]+)"',
);

/** Parses Prometheus's text format. */
export function parseMetrics(text: string, seconds: number): Scrape {
  const lines = [...text.matchAll(/^(\w.*) (\S+)$/gm)];
  return { seconds, values: new Map(lines.map(([, name = '', value]) => [name, Number(value)])) };
}

/** Rates per second, and percentiles as the upper bounds of their buckets. */
export function pointBetween(before: Scrape, after: Scrape): Point {
  const buckets = new Map<number, number>();
  let executions = 0;
  for (const [name, value] of after.values) {
    const old = before.values.get(name);
    // Counters start at zero again after a restart.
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
