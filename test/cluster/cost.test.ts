// Tier: long

/** Counts the system calls and allocated bytes of small requests. Nothing is timed. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import v8 from 'node:v8';

import { Child } from '../../bench/child.ts';
import type { LoadJob, LoadReport } from '../../bench/load/job.ts';
import { execute } from '../../bench/systems/fixture.ts';
import { itemStatements, SCHEMA } from '../../bench/workloads/schema.ts';
import type { Operation } from '../../bench/workloads/workload.ts';
import { LibraryCluster } from '../library/nodes.ts';

// Optimized code allocates less, and V8 decides when to make it.
v8.setFlagsFromString('--no-opt --no-maglev');

const skip = process.platform !== 'linux' && 'only Linux counts system calls';

/** The most that a request of a single client may cost. A background sync is a read and a write. */
const BUDGETS: readonly [Operation, { reads: number; writes: number; bytes: number }][] = [
  [
    { kind: 'point-read', level: 'weak', form: 'text' },
    { reads: 1.2, writes: 1.2, bytes: 21_000 },
  ],
  [
    { kind: 'point-read', level: 'linearizable', form: 'bound' },
    { reads: 1.2, writes: 1.2, bytes: 29_000 },
  ],
  [{ kind: 'insert' }, { reads: 2.3, writes: 3.8, bytes: 80_000 }],
];

test('a small request stays within its system calls and allocations', { skip }, async (t) => {
  await using load = new Child<LoadJob, LoadReport>(
    'load',
    new URL('../../bench/load/process.ts', import.meta.url),
  );
  await using cluster = await LibraryCluster.start(1);
  const url = new URL(`http://${cluster.urls[0]}`);
  const target = { host: url.hostname, port: Number(url.port) };
  await execute({ target, pid: 0 }, [...SCHEMA.map((sql) => [sql] as const), ...itemStatements()]);
  for (const [operation, budget] of BUDGETS) {
    const run = async (requests: number): Promise<typeof budget> => {
      const [before, profiler] = [counters(), new v8.GCProfiler()];
      profiler.start();
      let count = 0;
      while (count < requests) {
        const job = { target, clients: 1, operation, warmUpMs: 0, measureMs: 500, pids: [] };
        const report = await load.ask(job);
        if (report.kind === 'done') count += report.result.acknowledged;
        else assert.match(report.message, /No response arrived within/);
      }
      const freed = profiler.stop().statistics.map(({ beforeGC, afterGC }) => {
        return beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
      });
      const after = counters();
      return {
        reads: (after.reads - before.reads) / count,
        writes: (after.writes - before.writes) / count,
        bytes: freed.reduce((sum, bytes) => sum + bytes, after.bytes - before.bytes) / count,
      };
    };
    await run(1000);
    // Work in the background, such as the start of a thread, only adds to the cost of one run.
    const exceeded = (cost: typeof budget): string[] =>
      (['reads', 'writes', 'bytes'] as const).filter((name) => cost[name] > budget[name]);
    let cost = await run(1000);
    for (let more = 3; more > 0 && exceeded(cost).length > 0; more--) cost = await run(1000);
    const text = `${JSON.stringify(operation)}: ${JSON.stringify(cost)}`;
    t.diagnostic(text);
    assert.deepEqual(exceeded(cost), [], text);
  }
});

function counters(): { reads: number; writes: number; bytes: number } {
  const text = readFileSync('/proc/self/io', 'latin1');
  const [reads = 0, writes = 0] = [...text.matchAll(/sysc[rw]: (\d+)/g)].map(([, n]) => Number(n));
  return { reads, writes, bytes: v8.getHeapStatistics().used_heap_size };
}
