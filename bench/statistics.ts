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
