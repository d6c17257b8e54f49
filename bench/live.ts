// node bench/live.ts: measures the CPU cost of 1,000 live queries on one table while 64 writers
// change a different table.

import { mkdtempSync, rmSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { open } from '../src/index.ts';

const QUERIES = 1000;
const WRITERS = 64;
const MEASURED_MS = 10_000;

/** Matches the source files that implement live queries, to find them in the CPU profile. */
const LIVE_QUERY_FILES = /\/src\/(?:changes\/live|api\/live|db\/changes)\.ts$/;

const directory = mkdtempSync(join(tmpdir(), 'quorlite-live-'));
try {
  await using db = await open({ directory });
  await db.databases.configure('main', { changes: true });
  await db.batch(['CREATE TABLE followed(id INTEGER PRIMARY KEY, v)', 'CREATE TABLE other(v)']);
  await db.execute('INSERT INTO followed(v) VALUES (1)');
  const ending = new AbortController();
  let notifications = 0;
  const results = Array.from({ length: QUERIES }, (_, at) => {
    const onChange = (): void => void notifications++;
    return db.live(`SELECT v FROM followed WHERE id > ${at}`, [], onChange, ending);
  });
  const write = async (until: () => boolean): Promise<number> => {
    let writes = 0;
    const writer = async (): Promise<void> => {
      for (; !until(); writes++) await db.execute('INSERT INTO other VALUES (1)');
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
    return writes;
  };
  await write(() => notifications === QUERIES);
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  const end = performance.now() + MEASURED_MS;
  const writes = await write(() => performance.now() >= end);
  const { profile } = await session.post('Profiler.stop');
  const liveQueryFrames = new Set<number>();
  // Collect the live query functions and everything that they call. The profile lists callers
  // before their callees, so one pass is enough.
  for (const { id, callFrame, children = [] } of profile.nodes) {
    if (LIVE_QUERY_FILES.test(callFrame.url)) liveQueryFrames.add(id);
    if (liveQueryFrames.has(id)) for (const child of children) liveQueryFrames.add(child);
  }
  const deltas = profile.timeDeltas ?? [];
  const microseconds = (profile.samples ?? []).reduce(
    (sum, id, at) => sum + (liveQueryFrames.has(id) ? (deltas[at] ?? 0) : 0),
    0,
  );
  const share = microseconds / (10 * MEASURED_MS);
  console.log(`${Math.round((writes * 1000) / MEASURED_MS)} writes/s with ${WRITERS} writers`);
  console.log(`${QUERIES} live queries on an unmodified table: ${share.toFixed(1)} % of a core`);
  ending.abort();
  await Promise.all(results);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
