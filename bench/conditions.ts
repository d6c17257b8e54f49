/** Stages for what a warm cluster on one machine hides: a cold start, and a network's delay. */
import { formatNumber } from '../src/cli/bench/table.ts';
import {
  checkRows,
  FAST,
  measure,
  namesOf,
  rivalsOf,
  type Run,
  startAll,
  variantsOf,
} from './clusters.ts';
import type { Stage } from './report.ts';
import { measureRow, type Sample } from './rounds.ts';
import { Network } from './systems/network.ts';
import { selectRows } from './workloads/all.ts';

const START_MS = 10_000;
const START_ROWS = ['insert/leader/1', 'insert/follower/1'];

const ROUND_TRIPS_MS = [1, 30];
const NETWORK_ROWS = ['insert/leader/1', 'insert/leader/64', 'insert/follower/1'];

/** Measures the first seconds of a cluster. Each sample has a new one, and nothing else runs. */
export async function startStage(run: Run): Promise<Stage> {
  const starts = [...variantsOf(run, FAST), ...rivalsOf(run)];
  const timing = { ...run.options.timing, warmUpMs: 0, measureMs: START_MS };
  const { workloads } = selectRows(START_ROWS, false);
  const rows = workloads.map((workload) => ({ workload, samples: new Array<Sample>() }));
  for (let round = 0; round < timing.rounds; round++) {
    for (const { workload, samples } of rows) {
      for (const start of round % 2 === 0 ? starts : starts.toReversed()) {
        await using resources = new AsyncDisposableStack();
        const database = await start(resources);
        samples.push(await measureRow({ ...run, timing }, database, workload, round));
        await checkRows(run, database);
      }
    }
  }
  const names = new Set(rows.flatMap(({ samples }) => samples.map(({ cluster }) => cluster)));
  const condition = `In the first ${START_MS / 1000} seconds of a new cluster`;
  return { ...namesOf([...names].map((name) => ({ name }))), condition, rows };
}

/** Measures inserts with a delay between the nodes of every system. */
export async function networkStages(run: Run): Promise<readonly Stage[]> {
  const { workloads } = selectRows(NETWORK_ROWS, false);
  const stages: Stage[] = [];
  for (const roundTripMs of ROUND_TRIPS_MS) {
    await using resources = new AsyncDisposableStack();
    const network = resources.use(new Network(roundTripMs));
    const measuredMs = formatNumber(await network.measureRoundTripMs(), 2);
    const starts = [...variantsOf(run, { ...FAST, network }), ...rivalsOf(run, network)];
    const all = await startAll(starts, resources);
    const rows = await measure(run, all, workloads, async () => undefined);
    for (const each of all) await checkRows(run, each);
    const condition = `With ${roundTripMs} ms between nodes (measured round trip: ${measuredMs})`;
    stages.push({ ...namesOf(all), condition, rows });
  }
  return stages;
}
