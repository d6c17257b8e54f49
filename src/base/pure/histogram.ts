/**
 * Upper bounds of the histogram buckets, in milliseconds. The lowest bound is roughly how long it
 * takes to read one row. The highest bound is the default request timeout.
 */
export const BOUNDS_MS: readonly number[] = [
  0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000,
];

/**
 * A histogram of durations that is cheap enough to update on every request. Recording a value takes
 * a few nanoseconds, whereas the prom-client library takes about 500 ns.
 */
export class Histogram {
  /** The count of each bucket. The last element counts values above the highest bound. */
  readonly counts: Float64Array = new Float64Array(BOUNDS_MS.length + 1);
  sumMs = 0;

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }

  observe(ms: number): void {
    let at = 0;
    while (at < BOUNDS_MS.length && ms > (BOUNDS_MS[at] as number)) at++;
    this.counts[at] = (this.counts[at] as number) + 1;
    this.sumMs += ms;
  }
}
