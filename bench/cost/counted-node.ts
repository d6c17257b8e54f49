/**
 * The command `quorlite`, with counters. Each connection to the socket `counts-PID` beside
 * the data directory gets what the process has done since the previous connection, as JSON.
 */
import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createServer } from 'node:net';
import path from 'node:path';
import v8 from 'node:v8';

/** What the main thread of a node has done. System calls are those of all its threads. */
export interface Counts {
  /** The calls of each function of `src/`, by its file and then its name. */
  readonly calls: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly allocatedBytes: number;
  readonly reads: number;
  readonly writes: number;
}

// Optimized code allocates less and counts no calls, and V8 decides when to make it.
v8.setFlagsFromString('--no-opt --no-maglev');

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

const collections = new v8.GCProfiler();
let before = begin();

const directory = path.dirname(process.argv[process.argv.indexOf('--data') + 1] ?? '');
const server = createServer((socket) => {
  void take().then((counts) => socket.end(JSON.stringify(counts)));
});
server.listen(path.join(directory, `counts-${process.pid}`)).unref();
await import('../../src/cli/main.ts');

async function take(): Promise<Counts> {
  const now = read();
  let allocatedBytes = now.heapBytes - before.heapBytes;
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    allocatedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  const calls: Record<string, Record<string, number>> = {};
  for (const { url, functions } of (await session.post('Profiler.takePreciseCoverage')).result) {
    const file = /\/src\/(.*\.ts)$/.exec(url)?.[1];
    if (file === undefined) continue;
    const byName: Record<string, number> = {};
    for (const { functionName: name, ranges } of functions)
      byName[name] = (byName[name] ?? 0) + (ranges[0]?.count ?? 0);
    calls[file] = byName;
  }
  const reads = now.reads - before.reads;
  const writes = now.writes - before.writes;
  before = begin();
  return { calls, allocatedBytes, reads, writes };
}

function begin(): ReturnType<typeof read> {
  collections.start();
  return read();
}

function read(): { readonly reads: number; readonly writes: number; readonly heapBytes: number } {
  const text = readFileSync('/proc/self/io', 'latin1');
  const field = (name: string): number => Number(new RegExp(`${name}: (\\d+)`).exec(text)?.[1]);
  const heapBytes = v8.getHeapStatistics().used_heap_size;
  return { reads: field('syscr'), writes: field('syscw'), heapBytes };
}
