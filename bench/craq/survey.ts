import { must } from '../../src/base/pure/assert.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { inTurn } from '../volume/rounds.ts';
import { measure } from './measure.ts';
import { complete, type Results, type Run, type Sample } from './run.ts';
import { type Context, itemAt, Testbed } from './testbed.ts';

const CAPPED_MS = 3000;
const UNCAPPED_MS = 1000;
/** Warm-up time per node, to let V8 compile the hot code. */
const SETTLE_MS = 1000;
/** The number of measurements per cluster and round that a busy machine may repeat. */
const REPEATS_MAX = 2;

/** Runs each of the `wanted` measurements once in a round. Starts as few clusters as possible. */
export async function survey(
  wanted: readonly Partial<Run>[],
  context: Context,
  rounds: number,
): Promise<Results> {
  const runs = [...new Map(wanted.map((run) => [keyOf(run), complete(run)])).values()];
  const samples = new Map<string, Sample[]>();
  // Measurements normally share a cluster only if they need the same number of nodes. Slow-disk
  // measurements share one cluster per disk delay, because idle nodes do not affect their latency.
  const clusters = Map.groupBy(runs, ({ length, syncDelayMs }) =>
    syncDelayMs > 0 ? `disks that are ${syncDelayMs} ms slower` : `${length} nodes`,
  );
  for (const [name, group] of clusters) {
    console.error(`${group.length} measurements on ${name}`);
    for await (const [run, sample] of onCluster(group, context, rounds))
      samples.set(keyOf(run), [...(samples.get(keyOf(run)) ?? []), sample]);
  }
  const roundsOf = (run: Partial<Run>): readonly Sample[] =>
    must(samples.get(keyOf(run)), () => `${keyOf(run)} was not measured`);
  return { rounds: roundsOf, median: (run) => middleOf(roundsOf(run)) };
}

async function* onCluster(
  runs: readonly Run[],
  context: Context,
  rounds: number,
): AsyncGenerator<[Run, Sample]> {
  const size = Math.max(...runs.map(({ length }) => length));
  const { syncDelayMs } = itemAt(runs, 0);
  await using testbed = await Testbed.make({ size, syncDelayMs }, context);
  await testbed.start();
  // Each node may handle only a limited number of messages per second. The coordinator node spends
  // some of them on managing the chain. Put it first in the chain, so that this overhead does not
  // slow the last node, which serves all reads in some measurements.
  let nodes = await testbed.coordinatorFirst();
  await testbed.useChain(nodes);
  const arrange = async (run: Run): Promise<readonly NodeSpec[]> => {
    if (isRaft(run)) {
      await testbed.useRaft(itemAt(nodes, -1));
      return nodes.toReversed();
    }
    nodes = await testbed.coordinatorFirst();
    await testbed.useChain(nodes.slice(0, run.length));
    return nodes.slice(0, run.length);
  };
  let repeats = 0;
  for (const stage of [runs.filter((run) => !isRaft(run)), runs.filter(isRaft)]) {
    // Take the rate-limited measurements first, because they depend least on JIT warm-up.
    const first = stage.toSorted((a, b) => Number(b.isCapped) - Number(a.isCapped));
    const order = Array.from({ length: rounds }, (_, round) => inTurn(first, round)).flat();
    for (const [at, run] of order.entries()) {
      const members = await arrange(run);
      const settleMs = SETTLE_MS * (isRaft(run) || syncDelayMs > 0 ? 1 : size);
      if (at === 0) await measure(testbed, members, complete({ writePercent: 5 }), settleMs);
      let sample = await measure(testbed, members, run, run.isCapped ? CAPPED_MS : UNCAPPED_MS);
      while (sample.isDisturbed && repeats++ < REPEATS_MAX * rounds)
        sample = await measure(testbed, members, run, CAPPED_MS);
      yield [run, sample];
    }
  }
}

function middleOf(samples: readonly Sample[]): Sample {
  const rateOf = ({ reads, writes }: Sample): number => reads.perSecond + writes.perSecond;
  const sorted = samples.toSorted((left, right) => rateOf(left) - rateOf(right));
  return itemAt(sorted, Math.floor(sorted.length / 2));
}

function isRaft({ mode }: Run): boolean {
  return mode.startsWith('Raft');
}

function keyOf(run: Partial<Run>): string {
  return JSON.stringify(complete(run));
}
