/** Returns the median, or null for an empty list. */
export function median(values: readonly number[]): number | null {
  const sorted = values.toSorted((a, b) => a - b);
  const high = sorted[Math.floor(sorted.length / 2)];
  const low = sorted[Math.floor((sorted.length - 1) / 2)];
  return high === undefined || low === undefined ? null : (low + high) / 2;
}

/** Returns the median of `read(sample)` over all samples, ignoring null and undefined. */
export function medianOf<T>(
  samples: readonly T[],
  read: (sample: T) => number | null | undefined,
): number | null {
  return median(samples.map(read).filter((value) => value !== null && value !== undefined));
}

/** One round can be off by half, so a ratio needs this many. It is even, for both orders. */
export const RATIO_ROUNDS = 6;

/** The ratio within each round. A round that lacks one of its two figures has none. */
export type RoundRatios = readonly (number | null | undefined)[];

/** Returns the median of the rounds' ratios, or null if there are fewer than `RATIO_ROUNDS`. */
export function medianRatio(rounds: RoundRatios): number | null {
  const ratios = rounds.filter((ratio) => typeof ratio === 'number');
  return ratios.length < RATIO_ROUNDS ? null : median(ratios);
}

/** Formats `medianRatio`, or says that it needs more rounds. Returns a dash if there is none. */
export function ratioText(rounds: RoundRatios, digits = 2): string {
  const ratio = medianRatio(rounds);
  if (ratio !== null) return ratio.toFixed(ratio < 0.1 ? digits + 1 : digits);
  return rounds.some((one) => typeof one === 'number') ? `(needs ${RATIO_ROUNDS} rounds)` : '-';
}
