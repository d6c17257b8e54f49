import { setTimeout as pause } from 'node:timers/promises';

import { type Cluster, findRoles, type ServerNode, urlOf } from './systems/cluster.ts';
import { query } from './systems/fixture.ts';
import { INSERT_BEACON, SELECT_BEACONS } from './workloads/schema.ts';

/** The write timeout, longer than any election. A write that times out is retried. */
const WRITE_MS = 2000;
const RETRY_MS = 5;
const GIVE_UP_MS = 30_000;
/** Writes sent before each kill, to warm up client connections and keep the leader active. */
const WRITES_BEFORE_KILL = 20;

/** The results of repeatedly killing a cluster's leader. */
export interface Failovers {
  /** The time from each kill to the first write acknowledged by a surviving node. */
  readonly outagesMs: readonly number[];
  /** The ids of acknowledged writes that were missing at the end. Any id here means data loss. */
  readonly lost: readonly number[];
}

/** Tracks the ids of writes, to check later that no acknowledged write was lost. */
interface WriteTracker {
  next: number;
  readonly acknowledged: number[];
}

/**
 * Kills the leader `kills` times with SIGKILL, and measures how long writes are unavailable. Before
 * each kill, waits until all nodes are ready again.
 */
export async function measureFailovers(
  cluster: Cluster,
  kills: number,
  signal: AbortSignal,
): Promise<Failovers> {
  const beacons: WriteTracker = { next: 1, acknowledged: [] };
  const outagesMs: number[] = [];
  for (let kill = 0; kill < kills; kill++) {
    const { leader, followers } = await findRoles(cluster, signal);
    for (let n = 0; n < WRITES_BEFORE_KILL; n++) {
      for (const node of followers) await write(node, beacons);
    }
    const killedMs = performance.now();
    const gone = cluster.kill(leader);
    outagesMs.push((await firstWriteMs(followers, beacons, signal)) - killedMs);
    await gone;
    await cluster.revive();
  }
  const { leader } = await findRoles(cluster, signal);
  const found = new Set((await query(leader, SELECT_BEACONS, 'strong')).map(([id]) => id));
  return { outagesMs, lost: beacons.acknowledged.filter((id) => !found.has(id)) };
}

/** Returns the `performance.now()` time at which a surviving node first acknowledged a write. */
async function firstWriteMs(
  survivors: readonly ServerNode[],
  beacons: WriteTracker,
  signal: AbortSignal,
): Promise<number> {
  const over = new AbortController();
  const untilMs = performance.now() + GIVE_UP_MS;
  const attempts = survivors.map(async (node) => {
    while (!over.signal.aborted) {
      signal.throwIfAborted();
      if (await write(node, beacons)) return;
      if (performance.now() > untilMs) {
        throw new Error(`No write succeeded within ${GIVE_UP_MS / 1000} s of killing the leader`);
      }
      await pause(RETRY_MS);
    }
  });
  try {
    await Promise.race(attempts);
    return performance.now();
  } finally {
    over.abort();
    // Wait for writes in flight: if they are acknowledged, the final check must include them.
    await Promise.allSettled(attempts);
  }
}

async function write(node: ServerNode, beacons: WriteTracker): Promise<boolean> {
  const id = beacons.next++;
  try {
    const response = await fetch(`${urlOf(node)}/db/execute`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify([[INSERT_BEACON, id]]),
      signal: AbortSignal.timeout(WRITE_MS),
    });
    const text = await response.text();
    if (!response.ok || text.includes('"error"') || !text.includes('rows_affected')) return false;
    beacons.acknowledged.push(id);
    return true;
  } catch {
    // The connection failed or timed out, so the write is unacknowledged. The caller retries.
    return false;
  }
}
