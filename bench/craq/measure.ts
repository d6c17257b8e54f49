import { setTimeout as pause } from 'node:timers/promises';

import { Histogram } from '../../src/cli/bench/histogram.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { openClient, readVersion } from './client.ts';
import type { Usage } from './node-process.ts';
import { type Rate, type Run, type Sample, sum } from './run.ts';
import { ask, itemAt, type Testbed } from './testbed.ts';

/**
 * The number of clients per node. Each sends one request at a time, so 50 requests are in flight.
 * The CRAQ paper's benchmark also uses 50 outstanding requests.
 */
const CLIENTS = 50;
const DIRTYING_WRITERS = 8;
const WARM_UP_MS = 400;
/** The fraction of its rate limit that a node must use to count as saturated. */
const BUSY_MIN = 0.98;
/**
 * If more than this percentage of requests are writes, the head of the chain is the bottleneck,
 * because it receives all writes. The other nodes are then not expected to be saturated.
 */
const READ_BOUND_PERCENT = 5;
const HUB_FACTOR = 5;

/**
 * Runs benchmark clients against the nodes in `members`. The first node must be the head of the
 * replication chain, or the Raft leader.
 *
 * @throws {Error} when a request fails, or a write was lost or applied twice
 */
export async function measure(
  testbed: Testbed,
  members: readonly NodeSpec[],
  run: Run,
  durationMs: number,
): Promise<Sample> {
  const { signal } = testbed.context;
  const cap = run.isCapped ? testbed.context.cap : 0;
  const head = itemAt(members, 0);
  const plans = planClients(run, members);
  using stack = new DisposableStack();
  const open = async (node: NodeSpec) => stack.use(await openClient(node));
  const clients = await Promise.all(
    plans.map(async ({ node, writePercent }) => {
      const reader = await open(node);
      return { reader, writePercent, writer: writePercent > 0 ? await open(head) : reader };
    }),
  );
  const before = await readCounters(members);
  const [reads, writes] = [new Tally(), new Tally()];
  const failures: string[] = [];
  const state = { stage: 'warm-up', version: await readVersion(head) };
  await testbed.setCap(cap);
  const loops = clients.map(async ({ reader, writer, writePercent }, client) => {
    // Start each client at a different offset, so that they do not all write at once.
    for (let count = client; state.stage !== 'over' && failures.length === 0; count++) {
      const isWrite = (count * writePercent) % 100 < writePercent;
      const expected = run.clients === 'test-and-set' ? state.version : undefined;
      const sentMs = performance.now();
      const failure = await (isWrite ? writer.write(expected) : reader.read());
      if (failure !== null) failures.push(failure);
      if (isWrite) state.version++;
      if (state.stage === 'measure') (isWrite ? writes : reads).add(sentMs, performance.now());
    }
  });
  await pause(WARM_UP_MS, undefined, { signal });
  await testbed.setCap(cap);
  state.stage = 'measure';
  const sinceMs = performance.now();
  await pause(durationMs, undefined, { signal });
  state.stage = 'over';
  const seconds = (performance.now() - sinceMs) / 1000;
  const usage = await testbed.setCap(0);
  await Promise.all(loops);
  if (failures.length > 0) throw new Error(`A request failed: ${failures[0]}`);
  const after = await readCounters(members);
  const version = await readVersion(itemAt(members, -1));
  if (version !== state.version)
    throw new Error(`The test row has version ${version}, expected ${state.version}`);
  const nodes = members.flatMap((member) => {
    const used = usage.get(member);
    return used ? [{ ...used, isReader: plans.some(({ node }) => node === member) }] : [];
  });
  const chainReads = Math.max(1, after.reads - before.reads);
  return {
    reads: reads.rate(),
    writes: writes.rate(),
    seconds,
    nodes,
    dirtyShare: (after.dirty - before.dirty) / chainReads,
    queriesPerRead: (after.queries - before.queries) / chainReads,
    isDisturbed: run.isCapped && !reachedCap(run, nodes),
  };
}

/** Records the completion times and latencies of either reads or writes. */
export class Tally {
  readonly #timesMs: number[] = [];
  readonly #latencies = new Histogram();

  add(sentMs: number, answeredMs: number): void {
    this.#timesMs.push(answeredMs);
    this.#latencies.record(answeredMs - sentMs);
  }

  /**
   * Returns the throughput and latencies. The throughput is the slope of a line fitted to the
   * number of responses over time. Dividing the total by the duration would be less accurate,
   * because responses arrive in bursts, and a burst may fall just outside the measurement.
   */
  rate(): Rate {
    const times = this.#timesMs;
    const meanMs = sum(times, (ms) => ms) / times.length;
    const spread = sum(times, (ms) => (ms - meanMs) ** 2);
    return {
      perSecond: spread === 0 ? 0 : (1000 * sum(times, (ms, at) => (ms - meanMs) * at)) / spread,
      p50Ms: this.#latencies.percentileMs(0.5),
      p99Ms: this.#latencies.percentileMs(0.99),
    };
  }
}

function reachedCap({ writePercent }: Run, nodes: Sample['nodes']): boolean {
  // The measurement also counts as saturated if one node reaches its rate limit mainly by handling
  // control messages from other nodes. The other nodes have to wait for that node, so they cannot
  // reach their own limits.
  const isHub = ({ busy, messages }: Usage): boolean =>
    busy >= BUSY_MIN && messages.control > HUB_FACTOR * messages.read;
  if (nodes.some(isHub)) return true;
  if (writePercent > READ_BOUND_PERCENT) return nodes.some(({ busy }) => busy >= BUSY_MIN);
  return nodes.every(({ isReader, busy }) => !isReader || busy >= BUSY_MIN);
}

function planClients({ mode, clients, writePercent }: Run, members: readonly NodeSpec[]) {
  const atHead = { node: itemAt(members, 0), writePercent };
  if (clients === 'dirty')
    return [atHead, ...repeat(DIRTYING_WRITERS, { ...atHead, writePercent: 100 })];
  if (clients !== 'many') return [atHead];
  if (mode === 'Raft, leader' || writePercent === 100) return repeat(CLIENTS, atHead);
  const readers = mode === 'tail only' ? members.slice(-1) : members;
  return readers.flatMap((node) => repeat(CLIENTS, { node, writePercent }));
}

function repeat<T>(length: number, item: T): T[] {
  return Array.from({ length }, () => item);
}

async function readCounters(nodes: readonly NodeSpec[]) {
  const texts = await Promise.all(
    nodes
      .map(ask)
      .map(async ({ url, timeoutMs }) =>
        (await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(timeoutMs) })).text(),
      ),
  );
  const total = (name: string): number => {
    const lines = texts
      .join('\n')
      .split('\n')
      .filter((line) => line.startsWith(`quorlite_chain_${name}`));
    if (lines.length === 0) throw new Error(`The nodes have no metric quorlite_chain_${name}`);
    return sum(lines, (line) => Number(line.split(' ').at(-1)));
  };
  return {
    reads: total('reads_total'),
    dirty: total('reads_total{version="dirty"}'),
    queries: total('version_queries_total'),
  };
}
