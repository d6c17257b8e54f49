import type { CallOptions } from '../../sdk/api/options.ts';
import type { Quorlite } from '../../sdk/api/quorlite.ts';
import { Histogram } from './histogram.ts';
import type { BenchOptions } from './options.ts';

/** The result of one workload. */
export interface Measurement {
  readonly workload: string;
  readonly clients: number;
  readonly requests: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

interface Workload {
  readonly name: string;
  readonly clients: number;
  readonly send: (options: CallOptions) => Promise<unknown>;
}

/** Number of rows in the benchmark table. Writes only update these rows, so it never grows. */
const ROWS = 1000;
const WARM_UP_SHARE = 0.2;
const SCHEMA = 'CREATE TABLE bench (id INTEGER PRIMARY KEY, value TEXT)';
const FILL = `WITH RECURSIVE n(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM n LIMIT ${ROWS})
  INSERT INTO bench SELECT id, hex(randomblob(50)) FROM n`;
const WRITE = 'UPDATE bench SET value = hex(randomblob(50)) WHERE id = ?';
const READ = 'SELECT value FROM bench WHERE id = ?';

/** Fills the empty database `db` and measures each workload. Rejects at the first failure. */
export async function runWorkloads(
  db: Quorlite,
  { clients, duration }: BenchOptions,
  signal: AbortSignal,
): Promise<readonly Measurement[]> {
  for (const sql of [SCHEMA, FILL]) await db.execute(sql, [], { signal });
  const write: Workload['send'] = (options) => db.execute(WRITE, [randomId()], options);
  const workloads: readonly Workload[] = [
    { name: 'write', clients: 1, send: write },
    { name: 'write', clients, send: write },
    ...(['linearizable', 'weak', 'none'] as const).map((level) => ({
      name: `read, ${level}`,
      clients,
      send: (options: CallOptions) => db.query(READ, [randomId()], { ...options, level }),
    })),
  ];
  const results: Measurement[] = [];
  for (const workload of workloads) {
    await measure(workload, duration * WARM_UP_SHARE, signal);
    results.push(await measure(workload, duration, signal));
  }
  return results;
}

function randomId(): number {
  return Math.floor(Math.random() * ROWS);
}

/**
 * Runs one workload for `durationMs`. Each client sends its next request as soon as the previous
 * one is answered.
 */
async function measure(
  { name, clients, send }: Workload,
  durationMs: number,
  interrupted: AbortSignal,
): Promise<Measurement> {
  const latencies = new Histogram();
  const failure = new AbortController();
  const startedMs = performance.now();
  const runClient = async (): Promise<void> => {
    const signal = AbortSignal.any([interrupted, failure.signal]);
    try {
      do {
        const sentMs = performance.now();
        await send({ signal });
        latencies.record(performance.now() - sentMs);
      } while (performance.now() - startedMs < durationMs);
    } catch (error) {
      failure.abort(error);
    }
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  interrupted.throwIfAborted();
  failure.signal.throwIfAborted();
  return {
    workload: name,
    clients,
    requests: latencies.count,
    perSecond: (1000 * latencies.count) / (performance.now() - startedMs),
    p50Ms: latencies.percentileMs(0.5),
    p99Ms: latencies.percentileMs(0.99),
    maxMs: latencies.maxMs,
  };
}
