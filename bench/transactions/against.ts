import { formatRate, formatTable } from '../../src/cli/bench/table.ts';
import { medianOf, ratioText } from '../statistics.ts';
import type { Applications } from '../systems/applications.ts';
import { WORKERS_MAX } from './increment.ts';

/** The transactions per second of this checkout and of an earlier commit, in each round. */
export interface AgainstSamples {
  readonly workers: number;
  readonly rounds: (readonly [ours: number, earlier: number])[];
}

/** Returns the samples before the first round. */
export function noSamples(): readonly AgainstSamples[] {
  return [1, WORKERS_MAX].map((workers) => ({ workers, rounds: [] }));
}

/** Adds one round of interactive transactions within the leaders' processes to `samples`. */
export async function measureAgainst(
  samples: readonly AgainstSamples[],
  [ours, earlier]: readonly [Applications, Applications],
  measureMs: number,
): Promise<void> {
  for (const { workers, rounds } of samples) {
    const rate = async (applications: Applications): Promise<number> => {
      const { calls, elapsedMs } = await applications.measure('transaction', workers, measureMs);
      return (calls * 1e3) / elapsedMs;
    };
    rounds.push([await rate(ours), await rate(earlier)]);
  }
}

/** Formats the rates and their ratio. `earlier` names the other commit. */
export function formatAgainst(samples: readonly AgainstSamples[], earlier: string): string {
  const lines = samples.map(({ workers, rounds }) => [
    `transaction/${workers}`,
    formatRate(medianOf(rounds, ([ours]) => ours)),
    formatRate(medianOf(rounds, ([, theirs]) => theirs)),
    ratioText(rounds.map(([ours, theirs]) => ours / theirs)),
  ]);
  return formatTable(['row', 'tx/s', earlier, 'ratio'], lines);
}
