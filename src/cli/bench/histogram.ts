/**
 * A latency histogram whose buckets get wider as the values grow, as in HdrHistogram. Recording a
 * value takes a few integer operations and allocates nothing. Percentiles are accurate to 1.6 %.
 */

/**
 * Latencies are stored in units of 0.1 microseconds. Whole microseconds would be too coarse,
 * because the fastest requests take only about 20 microseconds.
 */
const UNITS_PER_MS = 10_000;
const SUB_BUCKET_BITS = 6;
const SUB_BUCKETS = 1 << SUB_BUCKET_BITS;
/** The largest recordable value: over three minutes, longer than any benchmark request. */
const VALUE_MAX = 2 ** 31 - 1;
const BUCKETS = (31 - SUB_BUCKET_BITS + 1) * SUB_BUCKETS;

/** A distribution of latencies. */
export class Histogram {
  readonly #counts = new Uint32Array(BUCKETS);
  #count = 0;
  #max = 0;

  /** How many latencies were recorded. */
  get count(): number {
    return this.#count;
  }

  /** The largest recorded latency, or 0 if the histogram is empty. */
  get maxMs(): number {
    return this.#max / UNITS_PER_MS;
  }

  /** Adds one latency; negative ones count as 0. */
  record(latencyMs: number): void {
    const value = Math.min(Math.max(Math.round(latencyMs * UNITS_PER_MS), 0), VALUE_MAX);
    const bucket = bucketOf(value);
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
    this.#count++;
    if (value > this.#max) this.#max = value;
  }

  /** Returns a latency percentile (0.99 for p99), or 0 if the histogram is empty. */
  percentileMs(fraction: number): number {
    const wanted = Math.max(1, Math.ceil(fraction * this.#count));
    let seen = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.#counts[bucket] ?? 0;
      if (seen >= wanted) return Math.min(middleOf(bucket), this.#max) / UNITS_PER_MS;
    }
    return this.maxMs;
  }
}

/**
 * Returns the bucket index for a value. Small values get one bucket each. For larger values, the
 * range between two powers of two is divided into `SUB_BUCKETS` buckets.
 */
function bucketOf(value: number): number {
  if (value < 2 * SUB_BUCKETS) return value;
  const shift = 31 - Math.clz32(value) - SUB_BUCKET_BITS;
  return shift * SUB_BUCKETS + (value >>> shift);
}

function middleOf(bucket: number): number {
  if (bucket < 2 * SUB_BUCKETS) return bucket;
  const shift = Math.floor(bucket / SUB_BUCKETS) - 1;
  const low = (bucket - shift * SUB_BUCKETS) * 2 ** shift;
  return low + (2 ** shift - 1) / 2;
}
