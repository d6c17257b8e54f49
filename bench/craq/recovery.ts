import { setTimeout as pause } from 'node:timers/promises';

import { formatTable } from '../../src/cli/bench/table.ts';
import { until } from '../../src/cli/demo/killer.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { percent } from './capped.ts';
import { openClient, readVersion } from './client.ts';
import { type Panel, plot } from './plot.ts';
import type { Section } from './run.ts';
import { type Context, itemAt, Testbed } from './testbed.ts';

/**
 * The rate limit of each node, in messages per second. This benchmark ignores the `--cap` option,
 * which normally sets the limit. That option also changes the nodes' timeouts, which would distort
 * the measured outages.
 */
const CAP = 400;
const WARM_UP_REQUESTS = 20;
const BEFORE_MS = 1000;
const AFTER_MS = 2000;
const STEP_MS = 100;
/**
 * The number of reading clients per node. It is kept low because many clients would get their
 * responses in large bursts, which would make the plotted response rate uneven.
 */
const READERS = 4;
const PAUSE_MS = 10;
/**
 * The minimum number of writes expected in the second before a node is killed. With fewer, the
 * machine is assumed to be overloaded, and the measurement is marked as unreliable.
 */
const WRITES_BEFORE_MIN = 20;

/**
 * The failures to measure. `order` lists the chain's nodes from head to tail, and `victim` is the
 * node to kill. Node 0 is the chain's coordinator.
 */
const CASES = [
  { name: 'head', order: [1, 2, 3], victim: 1 },
  { name: 'middle', order: [1, 2, 3], victim: 2 },
  { name: 'tail', order: [1, 2, 3], victim: 3 },
  { name: 'coordinator, in the middle', order: [1, 0, 3], victim: 0 },
  { name: 'coordinator, not a member', order: [1, 2, 3], victim: 0 },
];

/** The times at which responses arrived, in milliseconds after the node was killed. */
type Timeline = Record<'reads' | 'writes' | 'failedWrites', number[]>;

/** Measures the outage after killing each member of a three-node chain, or its coordinator. */
export async function recovery(context: Context): Promise<Section> {
  console.error(`Measuring recovery from ${CASES.length} node failures in a cluster of 4 nodes`);
  await using testbed = await Testbed.make(
    { size: 4, syncDelayMs: 0 },
    { ...context, cap: CAP, slowdown: 1 },
  );
  const rows: string[][] = [];
  const panels: Panel[] = [];
  for (const { name, order, victim } of CASES) {
    await testbed.start();
    const nodes = await testbed.coordinatorFirst();
    const members = order.map((at) => itemAt(nodes, at));
    await testbed.useChain(members);
    const { reads, writes, failedWrites } = await observe(testbed, members, itemAt(nodes, victim));
    const isDisturbed =
      writes.filter((ms) => ms >= -BEFORE_MS && ms < 0).length < WRITES_BEFORE_MIN;
    const isOpen = Math.round(AFTER_MS - (writes.at(-1) ?? 0)) >= longestGapMs(writes);
    rows.push([
      name,
      `${isOpen ? 'over ' : ''}${longestGapMs(writes)} ms${isDisturbed ? ' †' : ''}`,
      String(failedWrites.length),
      `${longestGapMs(reads)} ms`,
      percent(relativeRate(reads, [AFTER_MS - 500, AFTER_MS])),
    ]);
    panels.push(panelOf(name, { reads, writes }));
  }
  const head = [
    'killed',
    'no write for',
    'writes failed or unknown',
    'no read for',
    'reads afterwards',
  ];
  return { text: formatTable(head, rows), plot: plot(panels) };
}

/** Returns the longest time without a response, from the node's crash until `AFTER_MS` later. */
export function longestGapMs(timesMs: readonly number[]): number {
  const ends = [...timesMs.filter((ms) => ms > 0 && ms < AFTER_MS), AFTER_MS];
  return Math.round(ends.reduce((most, ms, at) => Math.max(most, ms - (ends[at - 1] ?? 0)), 0));
}

async function observe(
  testbed: Testbed,
  members: readonly NodeSpec[],
  victim: NodeSpec,
): Promise<Timeline> {
  const { cap, signal } = testbed.context;
  const survivor = itemAt(
    members.filter((node) => node !== victim),
    0,
  );
  const version = await readVersion(survivor);
  const { reads, writes, failedWrites }: Timeline = { reads: [], writes: [], failedWrites: [] };
  using stack = new DisposableStack();
  const open = async (node: NodeSpec) => stack.use(await openClient(node));
  const writer = await open(survivor);
  const readers = await Promise.all(
    members.flatMap((node) => Array.from({ length: READERS }, () => open(node))),
  );
  await testbed.setCap(cap);
  const repeat = async (step: () => Promise<void>): Promise<void> => {
    while (!stack.disposed) await step();
  };
  const reading = readers.map((reader) =>
    repeat(async () => {
      if ((await reader.read()) === null) reads.push(performance.now());
      else await pause(PAUSE_MS);
    }),
  );
  const writing = repeat(async () => {
    const failure = await writer.write();
    if (!stack.disposed) (failure === null ? writes : failedWrites).push(performance.now());
    await pause(PAUSE_MS);
  });
  await until('requests are answered', signal, () =>
    Promise.resolve(Math.min(reads.length, writes.length) >= WARM_UP_REQUESTS),
  );
  await pause(BEFORE_MS, undefined, { signal });
  const killedMs = performance.now();
  await testbed.kill(victim);
  await pause(AFTER_MS, undefined, { signal });
  stack.dispose();
  await Promise.all([...reading, writing, testbed.setCap(0)]);
  const found = (await readVersion(survivor)) - version;
  if (!(found >= writes.length))
    throw new Error(`Only ${found} of ${writes.length} acknowledged writes survived the kill`);
  const shift = (timesMs: readonly number[]): number[] => timesMs.map((ms) => ms - killedMs);
  return { reads: shift(reads), writes: shift(writes), failedWrites: shift(failedWrites) };
}

function panelOf(title: string, lines: Readonly<Record<string, readonly number[]>>): Panel {
  const endsMs = Array.from(
    { length: (BEFORE_MS + AFTER_MS) / STEP_MS + 1 },
    (_, at) => at * STEP_MS - BEFORE_MS,
  );
  return {
    title,
    xLabel: 'seconds after the kill',
    xs: endsMs.map((ms) => ms / 1000),
    ticks: [-1, 0, 1, 2],
    series: Object.entries(lines).map(([name, timesMs]) => ({
      name: `${name}, % of before`,
      values: endsMs.map((ms) => 100 * relativeRate(timesMs, [ms - STEP_MS, ms])),
    })),
  };
}

/** Returns the response rate in a time window, divided by the rate before the node was killed. */
function relativeRate(timesMs: readonly number[], window: readonly [number, number]): number {
  const rate = ([from, to]: readonly [number, number]): number =>
    timesMs.filter((ms) => ms >= from && ms < to).length / (to - from);
  const before = rate([-BEFORE_MS, 0]);
  if (before === 0) throw new Error('No request was answered in the second before killing a node');
  return rate(window) / before;
}
